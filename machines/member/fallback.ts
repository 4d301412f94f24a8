import type { EtcdExitKind } from '../exit-facts.ts';
import type { Fault } from '../facts.ts';
import type { NodeContext } from '../node/context.ts';
import { nextSettings } from '../rolling-restart/next-settings.ts';
import { orderedMark, refusesSettings, versionChanges } from '../rolling-restart/progress.ts';
import { nodesWithQuorum } from './status.ts';

/**
 * These guards decide when etcd falls back to the previous binary and settings (S27). They read
 * only this node's own state, so they work without quorum.
 */

/** etcd was last started with requested settings that not all members have yet. */
function runsRequested(context: NodeContext): boolean {
  const { identity, startedWith } = context;
  if (identity.wantedSettings === undefined) return false;
  return startedWith === orderedMark(context) && !refusesSettings(context);
}

/** A plain restart changes neither the binary nor a flag, so there is nothing to blame. */
function isChange(context: NodeContext): boolean {
  const { identity } = context;
  const [before, after] = [identity.settings?.flags ?? {}, nextSettings(identity).flags];
  return versionChanges(context) || JSON.stringify(before) !== JSON.stringify(after);
}

/** A new binary may reject data that the previous one reads, so that one is asked first. */
const dataExits: readonly EtcdExitKind[] = ['newer-data', 'corrupt-data'];

/** These exits concern membership, or come from an operator's signal. */
const unrelatedExits: readonly EtcdExitKind[] = ['member-mismatch', 'peers-unreachable', 'stopped'];

export function exitRefusesSettings(context: NodeContext, kind: EtcdExitKind): boolean {
  const { hasServed, failedStarts, certificates } = context;
  if (!runsRequested(context)) return false;
  // One failed start may be chance.
  const failsAgain = !hasServed && failedStarts > 0;
  if (kind === 'bad-flags' || (kind === 'crashed' && failsAgain)) return true;
  if (!isChange(context) || unrelatedExits.includes(kind)) return false;
  if (hasServed) return kind === 'crashed' && certificates.turn?.isUsed === true;
  return failsAgain || dataExits.includes(kind);
}

/** e2d refused the launch, or could not start the binary. Other codes are not about settings. */
export function launchRefusesSettings(context: NodeContext, { code }: Fault): boolean {
  const isRefusal = code.startsWith('E2D_') && code !== 'E2D_DATA_CHANGED';
  return isRefusal && context.data.kind === 'readable' && runsRequested(context);
}

/** etcd runs with a new binary or new flags, and has not served. */
export function changedEtcdNeverServes(context: NodeContext): boolean {
  // Without quorum no etcd serves, whatever its settings.
  const othersServe = context.identity.requiredSize < 3 || nodesWithQuorum(context).length > 0;
  return othersServe && isChange(context) && runsRequested(context);
}
