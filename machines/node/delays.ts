import { replacementPauseMs } from '../backup/change-log.ts';
import { snapshotIsDue } from '../backup/taking-snapshots.ts';
import { hasGained } from '../defrag/defragmentation.ts';
import { isTemporary } from '../defrag/outcomes.ts';
import { isCrash } from '../member/crashes.ts';
import type { NodeContext } from './context.ts';

/**
 * The shortest time in which a cluster can be rebuilt from another one: quorum is missed first, and
 * then a copy is made.
 */
export const rebuildMs = 5_000;

/** Durations in milliseconds that the chart waits by itself. */
const waits = {
  contradictionHeldMs: 3_000,
  establishmentMs: 10_000,
  /** The time that gossip takes to reach everybody. */
  hearsayMs: 2_000,
  changeFirstMs: 250,
  changeMaxMs: 3_000,
  /** etcd lets nobody join in the five seconds after another did, and nobody is to wait longer. */
  joinMaxMs: 500,
  refusalFirstMs: 1_000,
  refusalMaxMs: 10_000,
  supersededRetryMs: 10_000,
  planRetryMs: 1_000,
  settleFirstMs: 1_000,
  settleMaxMs: 30_000,
  promotionFirstMs: 200,
  promotionMaxMs: 5_000,
  restartFirstMs: 500,
  restartMaxMs: 30_000,
  obstructionRetryMs: 15_000,
  removalDoubtFirstMs: 5_000,
  /** All nodes read the store every other second, and gossip tells of it. */
  comparisonMs: 10_000,
  obstructionFirstMs: 1_000,
  obstructionMaxMs: 60_000,
  cooldownFirstMs: 2_000,
  cooldownMaxMs: 60_000,
  capRetryMs: 60_000,
  restoreFirstMs: 500,
  restoreMaxMs: 30_000,
  claimFirstMs: 500,
  claimMaxMs: 60_000,
  securingDeadlineMs: 30_000,
  /** Programs may have to come over a slow line, and a failed attempt is made again. */
  equippingDeadlineMs: 600_000,
  /** With all other steps of a stop, within the 90 s after which systemd and Kubernetes kill. */
  lastSnapshotDeadlineMs: 45_000,
  lastChangesDeadlineMs: 10_000,
  hangMs: 60_000,
  standInMs: 30_000,
  /** Continuing a change log is cheap, and two nodes may write it at the same time. */
  logStandInMs: 1_000,
  snapshotFirstMs: 250,
  snapshotRetryFirstMs: 2_000,
  scheduleLookMs: 10_000,
  snapshotRetryMaxMs: 300_000,
  changesRetryFirstMs: 1_000,
  changesRetryMaxMs: 30_000,
  proofPauseMaxMs: 600_000,
  certificateFirstMs: 3_000,
  certificateMaxMs: 60_000,
  turnDeadlineMs: 60_000,
  cutOffMs: 10_000,
  /** A new version may have to rewrite the database before it serves. */
  trialDeadlineMs: 300_000,
  /** The time for which a new version must serve before the next member restarts. */
  trialMs: 10_000,
  /** A large database may take most of it to fetch and to restore. */
  orderDeadlineMs: 3_600_000,
  deferenceMs: 10_000,
  /** Of two clusters that give way to each other, neither goes on to answer for so long. */
  rivalHeldMs: 5_000,
  spaceFirstMs: 3_000,
  spaceMaxMs: 600_000,
  /** By then the members were looked at again. */
  defragmentedMs: 600_000,
  /** Another node changes a member, or a snapshot is on its way. */
  defragmentationRetryMs: 300_000,
  /** What did not help is not to be done again and again. */
  vainDefragmentationMs: 3_600_000,
  /** Checking again is cheap, and an operator who has freed disk space wants to see the result. */
  diskSpaceMs: 20_000,
  publishingRetryMs: 10_000,
  controlRetryMs: 60_000,
} as const;

/** Doubles with every failed start, and with every crash in a streak, up to half a minute. */
function restartBackoffMs({ failedStarts, crashes, lastExit, settings }: NodeContext): number {
  const streak = isCrash(lastExit?.kind) ? (crashes?.streak ?? 0) : 0;
  return backoffMs(
    Math.max(failedStarts, streak),
    [waits.restartFirstMs, waits.restartMaxMs],
    settings.jitter,
  );
}

/**
 * Doubles with every failed start, up to a minute: nobody should have to wait for long once the
 * cause is mended.
 */
function obstructionPauseMs({ failedStarts, settings }: NodeContext): number {
  const bounds = [waits.obstructionFirstMs, waits.obstructionMaxMs] as const;
  return backoffMs(failedStarts, bounds, settings.jitter);
}

/**
 * All nodes may have been told wrongly that they were removed, by a proxy for example, and would
 * wait for one another. So each starts etcd on its data again, which hears it again if it is true.
 */
function removalDoubtMs({ failedStarts, settings }: NodeContext): number {
  const bounds = [waits.removalDoubtFirstMs, waits.obstructionMaxMs] as const;
  return backoffMs(failedStarts, bounds, settings.jitter);
}

/** Doubles with every change that failed: each attempt costs the cluster a lock and a lease. */
function changeBackoffMs({ failedChanges, lastChange, settings }: NodeContext): number {
  const isTooSoon = lastChange?.kind === 'failed' && lastChange.fault.code === 'unhealthy-cluster';
  const mostMs = isTooSoon ? waits.joinMaxMs : waits.changeMaxMs;
  return backoffMs(failedChanges, [waits.changeFirstMs, mostMs], settings.jitter);
}

function restoreBackoffMs({ failedRestores, settings }: NodeContext): number {
  return backoffMs(failedRestores, [waits.restoreFirstMs, waits.restoreMaxMs], settings.jitter);
}

function claimBackoffMs({ failedRestores, refusedClaims, settings }: NodeContext): number {
  const failures = failedRestores + refusedClaims.length;
  return backoffMs(failures, [waits.claimFirstMs, waits.claimMaxMs], settings.jitter);
}

/**
 * The jitter keeps apart two members that hang. An etcd that has never served gets more time: it
 * may have much to read.
 */
function hangTimeoutMs({ settings, hasServed }: NodeContext): number {
  const patienceMs = Math.min(settings.policy.healthCheckTimeoutMs, waits.hangMs);
  return patienceMs * (hasServed ? 1 : 5) * (0.75 + settings.jitter / 2);
}

/**
 * The pause after a refusal. It is longer for superseded data, whose etcd may still run and is
 * taken up again in between.
 */
function refusalPauseMs({ decision, failedChanges, settings }: NodeContext): number {
  const isSuperseded = decision?.kind === 'act' && decision.moveAside === 'superseded';
  if (isSuperseded) return waits.supersededRetryMs;
  return backoffMs(failedChanges, [waits.refusalFirstMs, waits.refusalMaxMs], settings.jitter);
}

function promotionBackoffMs({ failedChanges, settings }: NodeContext): number {
  return backoffMs(failedChanges, [waits.promotionFirstMs, waits.promotionMaxMs], settings.jitter);
}

function cooldownMs({ failedChanges, settings }: NodeContext): number {
  return backoffMs(failedChanges, [waits.cooldownFirstMs, waits.cooldownMaxMs], settings.jitter);
}

function settleBackoffMs({ failedSettles, settings }: NodeContext): number {
  return backoffMs(failedSettles, [waits.settleFirstMs, waits.settleMaxMs], settings.jitter);
}

/** An operator who waits for an order is not kept by attempts at the one before. */
function certificateBackoffMs({ certificates, settings, identity, backup }: NodeContext): number {
  const { vainTurns, fault } = certificates;
  const isTurn = fault === null && backup.failures === 0;
  const isOrdered = identity.wantedSettings !== undefined && isTurn;
  const longestMs = isOrdered ? waits.certificateFirstMs : waits.certificateMaxMs;
  const failures = vainTurns + backup.failures;
  return backoffMs(failures, [waits.certificateFirstMs, longestMs], settings.jitter);
}

/** Grows with every attempt that did not help: each of them forgets history. */
function spaceBackoffMs({ vainSpaceAttempts, settings }: NodeContext): number {
  return backoffMs(vainSpaceAttempts, [waits.spaceFirstMs, waits.spaceMaxMs], settings.jitter);
}

function defragmentationPauseMs({ defragmentation }: NodeContext): number {
  const { members = [], obstacle } = defragmentation?.outcome ?? {};
  if (obstacle && isTemporary({ members, obstacle })) return waits.defragmentationRetryMs;
  const hasHelped = obstacle === undefined && members.length > 0 && members.every(hasGained);
  const isSkipping = defragmentation?.skipped !== undefined;
  if (isSkipping && (hasHelped || defragmentation.outcome === undefined)) return waits.diskSpaceMs;
  return hasHelped ? waits.defragmentedMs : waits.vainDefragmentationMs;
}

/**
 * The first snapshot of a new leader comes at once, and so does one that is overdue; the others by
 * the interval since the last one, however often this node had to leave the duty for a moment.
 */
function snapshotPauseMs(context: NodeContext): number {
  const { settings, backup, observedAtMs } = context;
  if (backup.last === null) return waits.snapshotFirstMs;
  if (settings.snapshots?.isScheduled) return waits.scheduleLookMs;
  const intervalMs = settings.snapshots?.intervalMs ?? waits.snapshotRetryMaxMs;
  const sinceMs = Math.max(0, (observedAtMs ?? 0) - backup.last.atMs);
  if (sinceMs >= intervalMs && snapshotIsDue(context)) return waits.snapshotFirstMs;
  return intervalMs - (sinceMs % intervalMs);
}

function snapshotBackoffMs({ settings, backup }: NodeContext): number {
  const bounds = [waits.snapshotRetryFirstMs, waits.snapshotRetryMaxMs] as const;
  return backoffMs(backup.failures, bounds, settings.jitter);
}

/** What lies ready goes into the store in one piece, however often that was tried. */
function changesBackoffMs({ settings, changes }: NodeContext): number {
  const bounds = [waits.changesRetryFirstMs, waits.changesRetryMaxMs] as const;
  return backoffMs(changes?.failures ?? 0, bounds, settings.jitter);
}

/** Often enough that a proof is never much older than it may become. */
function proofPauseMs({ settings }: NodeContext): number {
  const allowedMs = settings.snapshots?.verifyIntervalMs ?? waits.proofPauseMaxMs;
  return Math.min(allowedMs / 4, waits.proofPauseMaxMs);
}

/** The jitter keeps nodes apart. */
function backoffMs(failures: number, [first, most]: readonly [number, number], jitter: number) {
  const doubled = first * 2 ** Math.min(Math.max(failures - 1, 0), 10);
  return Math.min(doubled, most) * (0.75 + jitter / 2);
}

interface Known {
  readonly context: NodeContext;
}

/** The delays of the node's chart, by the names that its states use. */
export const delays = {
  bootstrapTimeout: ({ context }: Known) => context.settings.bootstrapTimeoutMs,
  contradictionHeld: () => waits.contradictionHeldMs,
  establishment: () => waits.establishmentMs,
  hearsay: () => waits.hearsayMs,
  defragHearsay: () => waits.hearsayMs,
  changeRetry: ({ context }: Known) => changeBackoffMs(context),
  refusalRetry: ({ context }: Known) => refusalPauseMs(context),
  relistRetry: ({ context }: Known) => refusalPauseMs(context),
  planRetry: () => waits.planRetryMs,
  settleRetry: ({ context }: Known) => settleBackoffMs(context),
  promotionRetry: ({ context }: Known) => promotionBackoffMs(context),
  restartBackoff: ({ context }: Known) => restartBackoffMs(context),
  removalDoubt: ({ context }: Known) => removalDoubtMs(context),
  comparison: () => waits.comparisonMs,
  obstructionPause: ({ context }: Known) => obstructionPauseMs(context),
  obstructionRetry: () => waits.obstructionRetryMs,
  membershipCooldown: ({ context }: Known) => cooldownMs(context),
  capRetry: () => waits.capRetryMs,
  restoreRetry: ({ context }: Known) => restoreBackoffMs(context),
  hangTimeout: ({ context }: Known) => hangTimeoutMs(context),
  claimRetry: ({ context }: Known) => claimBackoffMs(context),
  presumeLost: ({ context }: Known) => context.settings.snapshots?.presumeLostAfterMs ?? 0,
  orderDeadline: () => waits.orderDeadlineMs,
  securingDeadline: () => waits.securingDeadlineMs,
  equippingDeadline: () => waits.equippingDeadlineMs,
  lastSnapshotDeadline: () => waits.lastSnapshotDeadlineMs,
  lastChangesDeadline: () => waits.lastChangesDeadlineMs,
  standInPause: ({ context }: Known) =>
    context.settings.snapshots?.backupDelayMs === undefined
      ? Math.min(context.settings.policy.healthCheckTimeoutMs, waits.standInMs)
      : waits.logStandInMs,
  replacementPause: ({ context }: Known) => replacementPauseMs(context),
  snapshotPause: ({ context }: Known) => snapshotPauseMs(context),
  changesRetry: ({ context }: Known) => changesBackoffMs(context),
  snapshotRetry: ({ context }: Known) => snapshotBackoffMs(context),
  certificateRetry: ({ context }: Known) => certificateBackoffMs(context),
  spaceRetry: ({ context }: Known) => spaceBackoffMs(context),
  defragmentationPause: ({ context }: Known) => defragmentationPauseMs(context),
  deference: () => waits.deferenceMs,
  rivalHeld: () => waits.rivalHeldMs,
  publishingRetry: () => waits.publishingRetryMs,
  controlRetry: () => waits.controlRetryMs,
  turnDeadline: () => waits.turnDeadlineMs,
  trialDeadline: () => waits.trialDeadlineMs,
  trial: () => waits.trialMs,
  cutOffPause: () => waits.cutOffMs,
  proofPause: ({ context }: Known) => proofPauseMs(context),
  handOverDeadline: () => 3_000,
  stopDeadline: ({ context }: Known) => context.settings.stopGraceMs + 5_000,
  stopReportDeadline: () => 10_000,
  shutdownRecordDeadline: () => waits.lastSnapshotDeadlineMs,
  departureDeadline: () => 30_000,
  leaveDeadline: () => 3_000,
};
