import { runOn } from '../../../machines/advice/wording.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type { ObjectStore } from '../../adapters/object-stores/object-store.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { type Claimant, RecoveryClaims, type RecoveryOutcome } from './recovery-claims.ts';
import { refused } from './refusals.ts';

const storeTimeoutMs = 10_000;

export interface SoleRecoveryOptions {
  /** The lineage that the recovery replaces. */
  readonly lineage: string;
  readonly node: Omit<Claimant, 'startedAt'>;
  /** The node whose recovery the operator has declared dead, or null. */
  readonly ignored: string | null;
  /** Returns the operator's command line with that declaration. */
  readonly commandIgnoring: (name: string) => string;
  /** Opens the backup store, and keeps it open while `work` runs. */
  readonly withObjects: <T>(
    work: (objects: ObjectStore) => Promise<T>,
    signal: AbortSignal,
  ) => Promise<T>;
  readonly warn: (message: string) => void;
  readonly signal: AbortSignal;
}

export type RecoveryRunner = (recover: () => Promise<void>) => Promise<void>;

/** For a cluster without a usable backup store. */
export const runUnclaimed: RecoveryRunner = (recover) => recover();

/**
 * S15: nodes that cannot reach each other may still share a backup store. Throws
 * `E2D_RESTORE_REFUSED` if it shows another node's recovery, and writes nothing. The returned
 * function claims the recovery and runs it, or throws if another was claimed since this check.
 */
export async function checkSoleRecovery(options: SoleRecoveryOptions): Promise<RecoveryRunner> {
  const { node, ignored, warn } = options;
  const latest = await tryClaims(options, unchecked, (claims) => claims.latest());
  if (latest === undefined) return runUnclaimed;
  const running = latest?.outcome === null ? latest.by : null;
  // A node carries out only one request at a time, so its own claim does not block it.
  const isOwn = running?.name === node.name && running.clientUrl === node.clientUrl;
  if (running !== null && !isOwn && running.name !== ignored) throw rivalError(running, options);
  if (latest?.outcome === 'finished') {
    warn(
      `This lineage was already recovered ${whereAndWhen(latest.by)}. If that cluster still ` +
        'runs, another recovery creates a second one.',
    );
  }
  const number = (latest?.number ?? 0) + 1;
  const end = (outcome: RecoveryOutcome) =>
    tryClaims(options, unreleased, (claims) => claims.end(number, outcome));
  return async (recover) => {
    const claimant = { ...node, startedAt: utcSeconds(systemClock.wallTime().getTime()) };
    const rival = await tryClaims(options, unchecked, (claims) => claims.claim(number, claimant));
    if (rival === undefined) return recover();
    if (rival !== null) throw rivalError(rival, options);
    await recover().catch(async (problem: unknown) => {
      // After any other error, the node may still be working on this request or its earlier one.
      const codes = ['E2D_RESTORE_FAILED', ...(isOwn ? [] : ['E2D_RESTORE_REFUSED'])];
      if (problem instanceof E2dError && codes.includes(problem.code)) await end('failed');
      throw problem;
    });
    await end('finished');
  };
}

const unchecked = 'Make sure that no other node is recovering, because the backup store failed';
const unreleased = 'Cannot record the end of this recovery in the backup store';

/** S19: if the backup store fails, this warns and returns undefined. */
async function tryClaims<T>(
  { withObjects, lineage, warn, signal: parent }: SoleRecoveryOptions,
  warning: string,
  work: (claims: RecoveryClaims) => Promise<T>,
): Promise<T | undefined> {
  const signal = deadline(storeTimeoutMs, parent);
  const inStore = (objects: ObjectStore) => work(new RecoveryClaims(objects, lineage, { signal }));
  try {
    return await withObjects(inStore, signal);
  } catch (problem) {
    parent.throwIfAborted();
    warn(`${warning}: ${textOf(problem).replace(/\.$/, '')}.`);
    return undefined;
  }
}

function whereAndWhen({ name, clientUrl, startedAt }: Claimant): string {
  return `on ${name} (${clientUrl}) at ${startedAt}`;
}

function rivalError(rival: Claimant, { commandIgnoring }: SoleRecoveryOptions): E2dError {
  return refused(
    `Another recovery was started ${whereAndWhen(rival)}. A second one could create two clusters.`,
    say`Nothing was changed. ${runOn([rival.name], 'status')} to see its progress. ` +
      'Only if that recovery has failed, or its node is permanently lost, run ' +
      `"${commandIgnoring(rival.name)}".`,
  );
}
