import {
  caMarkOf,
  etcdHasOutdatedCas,
  renewalIsDue,
  rotationHasWork,
} from '../certificates/decisions.ts';
import { loadingMs } from '../database-time.ts';
import { isSettled, ownStatus, quorumIsHeld } from '../local-member/status.ts';
import { isNodeOfMember } from '../quorum.ts';
import { backoffMs } from '../runtime/backoff.ts';
import type { RestartContext } from './context.ts';
import type { RestartLockOutcome } from './effects.ts';
import { lastRequestedSettings } from './next-settings.ts';
import {
  allRunAsRequested,
  isDowngradeRequested,
  noneRunsAsRequested,
  requestedSettingsHash,
  requestedVersion,
  settingsAreDue,
  versionChanges,
  versionToFetch,
} from './progress.ts';

/** A renewal or a rotation step goes before a restart, unless it is blocked. */
export function certificatesGoFirst(context: RestartContext): boolean {
  const { activity } = context.certificates;
  if (activity !== 'idle') return activity === 'working';
  return rotationHasWork(context) || renewalIsDue(context);
}

/** etcd loads new CAs and cluster-wide settings only when it starts. */
export function restartIsDue(context: RestartContext): boolean {
  if (!isSettled(context)) return false;
  return (
    (etcdHasOutdatedCas(context) && !followersLoadCasFirst(context)) || settingsAreDue(context)
  );
}

/**
 * The leader loads new CAs last, so that leadership moves only once. It waits for a limited time,
 * because the followers' files may never change, and not at all if its own files have a problem.
 */
function followersLoadCasFirst(context: RestartContext): boolean {
  const { certificates, identity, observation, observedAtMs, peers } = context;
  const { reading, casReadAtMs = 0 } = certificates;
  if (ownStatus(context)?.leaderId !== identity.memberId) return false;
  if (reading?.refusesOthers || reading?.isUnusable) return false;
  const followers = (observation?.members ?? []).filter(({ id }) => id !== identity.memberId);
  const waitedMs = (observedAtMs ?? 0) - casReadAtMs;
  if (waitedMs >= followers.length * restartDeadlineMs(context)) return false;
  return peers
    .filter(({ liveness, caMark }) => liveness === 'alive' && caMark === caMarkOf(context))
    .some((peer) => followers.some((follower) => isNodeOfMember(peer, follower)));
}

/** How long a node waits for etcd to restart and serve again. */
export function restartDeadlineMs({ probe }: RestartContext): number {
  return 60_000 + loadingMs(probe?.databaseBytes);
}

/**
 * e2d sees no quorum, and the CAs that etcd trusts differ from those in its files, so a restart may
 * be enough. This is false if the files would reject the other nodes: etcd may be rejecting only
 * e2d and still be voting, and a restart would cut it off.
 */
export function etcdMayBeCutOff(context: RestartContext): boolean {
  const refusesOthers = context.certificates.reading?.refusesOthers === true;
  return etcdHasOutdatedCas(context) && !quorumIsHeld(context) && !refusesOthers;
}

export function etcdIsNotCutOff(context: RestartContext): boolean {
  return !etcdMayBeCutOff(context);
}

export function etcdWasStopped({ restart: { turn } }: RestartContext): boolean {
  return turn?.isUsed === true;
}

export function stoppedWithoutLock({ restart: { turn } }: RestartContext): boolean {
  return turn?.leaseId === null && turn.isUsed;
}

export function lockIsGranted(_: RestartContext, outcome: RestartLockOutcome): boolean {
  return outcome.kind === 'granted';
}

/** The checks before the lock can take seconds, and the request may be withdrawn meanwhile. */
export function lockIsNotNeeded(context: RestartContext, outcome: RestartLockOutcome): boolean {
  const runsAsRequested = context.startedWith === requestedSettingsHash(context);
  return lockIsGranted(context, outcome) && runsAsRequested && !etcdHasOutdatedCas(context);
}

/** Another etcd version is requested, and this node does not have its binaries yet. */
export function binaryIsMissing(context: RestartContext): boolean {
  return isSettled(context) && versionToFetch(context) !== null;
}

/** The first member is about to change version, and no snapshot was taken for that yet. */
export function upgradeNeedsSnapshot(context: RestartContext): boolean {
  const { settings, securedSettings } = context;
  if (settings.snapshots === null || !versionChanges(context)) return false;
  if (securedSettings === requestedSettingsHash(context)) return false;
  return restartIsDue(context) && noneRunsAsRequested(context);
}

/** This member is next to run an earlier minor version, so etcd must downgrade the data first. */
export function dataNeedsDowngrade(context: RestartContext): boolean {
  return isSettled(context) && settingsAreDue(context) && isDowngradeRequested(context);
}

export function downgradeIsCancelled(context: RestartContext): boolean {
  return !isDowngradeRequested(context);
}

export function restartedEtcdIsDown(context: RestartContext): boolean {
  return !restartedEtcdServes(context);
}

/** The new version serves here. It is watched for a while before the next member restarts. */
export function newVersionHasServed(context: RestartContext): boolean {
  return versionChanges(context) && restartedEtcdServes(context);
}

/** All members run exactly the requested version, so none is waiting for the restart lock. */
export function noMemberIsNext(context: RestartContext): boolean {
  const { version } = lastRequestedSettings(context.identity);
  return allRunAsRequested(context) && requestedVersion(context) === version;
}

export function lockIsLost({ restart: { turn } }: RestartContext): boolean {
  return turn === null;
}

/**
 * etcd has served since its restart. Earlier probes do not count, because they were cleared when it
 * stopped.
 */
export function restartedEtcdServes(context: RestartContext): boolean {
  return context.restart.turn?.isUsed === true && quorumIsHeld(context);
}

/** An operator is waiting for requested settings, so a busy lock alone causes no long back-off. */
export function restartRetryMs(context: RestartContext): number {
  const { restart, identity, failedSnapshots } = context;
  const isOnlyBusy = restart.fault === null && failedSnapshots === 0;
  const longestMs = identity.wantedSettings !== undefined && isOnlyBusy ? 3_000 : 60_000;
  return backoffMs(restart.deniedRestarts + failedSnapshots, [3_000, longestMs], context);
}
