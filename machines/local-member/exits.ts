import type { EtcdExitKind, EtcdExitReason } from '../exit-facts.ts';
import { backoffMs } from '../runtime/backoff.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import { isCrash, withCrash } from './crashes.ts';
import { recordFallbackFailure } from './fallback.ts';
import { forgetEtcd } from './observations.ts';
import { firstLaunchNeverServed, nodesWithQuorum } from './status.ts';

/** After this many consecutive failed starts, a transient error counts as permanent. */
const maxTransientFailures = 8;

/**
 * A read error counts as damaged data only if it persists and the other members have quorum,
 * because they can then replace the data. Otherwise the node has nothing better, and keeps trying.
 */
export function kindOfExit(
  context: MemberContext,
  { kind, mayPass }: EtcdExitReason,
): EtcdExitReason['kind'] {
  const isReplaceable =
    context.failedStarts >= maxTransientFailures && nodesWithQuorum(context).length > 0;
  return mayPass && !isReplaceable ? 'crashed' : kind;
}

export function exitIs(
  _: MemberContext,
  { kind, is }: { readonly kind: EtcdExitKind; readonly is: EtcdExitKind },
): boolean {
  return kind === is;
}

/** Exits whose cause lasts until an operator fixes it or it passes. They are retried slowly. */
const blockingExits: readonly EtcdExitKind[] = [
  'port-taken',
  'disk-full',
  'bad-flags',
  'newer-data',
  'data-dir-permissions',
];

export function exitHasExternalCause(_: MemberContext, kind: EtcdExitKind): boolean {
  return blockingExits.includes(kind);
}

/** Exits that happen before etcd opens its data directory. */
const earlyExits: readonly EtcdExitKind[] = ['bad-flags', 'port-taken', 'data-dir-permissions'];

/**
 * The first launch of a plan failed before anything was written. Unless the launch is undone, the
 * node would conclude that it has lost its disk (S8).
 */
export function launchIsUnused(context: MemberContext, kind: EtcdExitKind): boolean {
  return firstLaunchNeverServed(context) && earlyExits.includes(kind);
}

export function recordExit(context: MemberContext, reason: EtcdExitReason): MemberUpdate {
  return {
    ...forgetEtcd(),
    lastExit: reason,
    ...recordFallbackFailure(context, {
      failure: reason.sentence,
      isDataNewer: reason.kind === 'newer-data',
    }),
    failedStarts: context.failedStarts + 1,
  };
}

export function countCrash(
  { crashes }: MemberContext,
  exit: { readonly atMs: number; readonly reason: EtcdExitReason },
): MemberUpdate {
  return isCrash(exit.reason.kind) ? { crashes: withCrash(crashes, exit) } : {};
}

/** The first and the longest pause before etcd is started again. */
export const restartBoundsMs = [500, 30_000] as const;

/** Doubles with every failed start, and with every crash in a streak. */
export function restartBackoffMs(context: MemberContext): number {
  const { failedStarts, crashes, lastExit } = context;
  const streak = isCrash(lastExit?.kind) ? (crashes?.streak ?? 0) : 0;
  return backoffMs(Math.max(failedStarts, streak), restartBoundsMs, context);
}
