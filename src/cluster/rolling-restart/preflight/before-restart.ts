import type { NodeEffects } from '../../../../machines/effects.ts';
import { blockersIn, findingText } from '../../../../machines/preflight/finding.ts';
import type { RestartLockOutcome } from '../../../../machines/rolling-restart/effects.ts';
import { enforcePreflight } from '../../../base/preflight/enforce.ts';
import type { EtcdHost } from '../../local-member/host.ts';
import type { NodeResources } from '../../shared/resources.ts';

/** S27: throws if a new version would not start here. No member restarts until all have passed. */
export async function checkFetched(
  host: EtcdHost,
  { version, flags = {}, order }: NodeEffects['fetchEtcd']['input'],
  signal: AbortSignal,
): Promise<void> {
  const plan = { steps: [{ flags, version }], isCopy: order !== undefined };
  enforcePreflight((await host.preflight?.(plan, signal)) ?? []);
}

/**
 * How long a passed check is reused. A node may ask for the restart lock every few seconds for
 * hours, for example during a pause.
 */
const passCacheMs = 60_000;

/** S27: returns the check that a node makes before it stops its etcd. Null means it passed. */
export function restartGate({ host, clock }: Pick<NodeResources<EtcdHost>, 'host' | 'clock'>) {
  let passed = { mark: '', untilMs: 0 };
  return async (
    { settings }: NodeEffects['takeTurn']['input'],
    signal: AbortSignal,
  ): Promise<RestartLockOutcome | null> => {
    if (settings === undefined || host.preflight === undefined) return null;
    const { mark, ...step } = settings;
    if (mark === passed.mark && clock.nowMs() < passed.untilMs) return null;
    const [first] = blockersIn(await host.preflight({ steps: [step] }, signal));
    if (first !== undefined) return { kind: 'blocked', mark, cause: findingText(first) };
    passed = { mark, untilMs: clock.nowMs() + passCacheMs };
    return null;
  };
}
