import type { EtcdSettings } from '../../../machines/desired-state.ts';
import {
  lastRequestedSettings,
  sortFlags,
} from '../../../machines/rolling-restart/next-settings.ts';
import { refuseQuota, refuseSettings } from '../../../machines/rolling-restart/refuse-settings.ts';
import { readClusterRequests } from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { defaultFlags } from '../../adapters/etcd/flags/default-flags.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import { extraArgumentProblems } from '../../base/config/extra-arguments.ts';
import { platformOf } from '../../base/errors/say.ts';
import { probeCluster } from '../../cluster/membership/transfer-leadership.ts';
import type { Invocation } from '../command.ts';
import { helpOf } from '../own-flags.ts';
import type { ClusterCall, QuorumConnection } from './cluster-session.ts';
import type { Change } from './request-settings-change.ts';
import { describeEtcdFlags } from './restarts.ts';

type Flags = EtcdSettings['flags'];

const quotaFlag = 'quota-backend-bytes';
const quotaDefaults = defaultFlags.find(({ spellings }) => spellings[0]?.flag === quotaFlag);
const defaultQuota = quotaDefaults?.value ?? '0';

/**
 * Validates changed flags, and returns the change to request. An empty value unsets a flag. Throws
 * `E2D_BAD_CONFIG`.
 */
export async function flagChange(changes: Flags, call: ClusterCall): Promise<Change> {
  const { record } = await readClusterRequests(call.etcd, call.bounds);
  const flags = withChanges(lastRequestedSettings(record).flags, changes);
  const quota = changes[quotaFlag];
  // Unsetting the quota restores e2d's default.
  const refusal =
    quota === undefined ? null : refuseQuota(quota || defaultQuota, await largestDatabase(call));
  refuseBadSettings(flags, refusal, call.invocation);
  const changed = (before: EtcdSettings): EtcdSettings => ({
    ...before,
    flags: withChanges(before.flags, changes),
  });
  const what = `etcd with ${describeEtcdFlags(changes)}`;
  return { what, changed, awaited: { flags: changes } };
}

async function largestDatabase({
  etcd,
  bounds,
  known: { endpoints },
}: QuorumConnection): Promise<number> {
  const { statuses } = await probeCluster({ own: etcd, endpoints }, bounds.signal);
  return Math.max(0, ...Object.values(statuses).map(({ dbSizeBytes }) => dbSizeBytes));
}

function withChanges(flags: Flags, changes: Flags): Flags {
  const all = Object.entries({ ...flags, ...changes });
  return sortFlags(Object.fromEntries(all.filter(([, value]) => value !== '')));
}

function refuseBadSettings(
  flags: Flags,
  quotaRefusal: string | null,
  { command }: Invocation,
): void {
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const refusal = refuseSettings(flags, platformOf(process.env)) ?? quotaRefusal;
  const problems = [...extraArgumentProblems(args), ...(refusal === null ? [] : [refusal])];
  if (problems.length > 0) {
    const messages = problems.map((one) => `${one}.`);
    throw badConfig({ problems: messages, warnings: [] }, helpOf(command));
  }
}
