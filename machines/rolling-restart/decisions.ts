import { etcdHasOutdatedCas, renewalIsDue, rotationHasWork } from '../certificates/decisions.ts';
import { isSettled, quorumIsHeld } from '../member/status.ts';
import { backoffMs } from '../runtime/backoff.ts';
import type { RestartContext } from './context.ts';
import type { TurnOutcome } from './effects.ts';
import { settingsOrdered } from './next-settings.ts';
import {
  allRunAsRequested,
  noneRunsAsRequested,
  requestedMark,
  requestedVersion,
  settingsAreDue,
  versionChanges,
  versionGoesDown,
  versionToFetch,
} from './progress.ts';

/** A renewal or a rotation step goes before a restart, unless it is blocked. */
export function certificatesGoFirst(context: RestartContext): boolean {
  const { activity } = context.certificates;
  if (activity !== 'idle') return activity === 'working';
  return rotationHasWork(context) || renewalIsDue(context);
}

/** etcd takes up other authorities, and settings that all members share, only at its start. */
export function restartIsDue(context: RestartContext): boolean {
  return isSettled(context) && (etcdHasOutdatedCas(context) || settingsAreDue(context));
}

/**
 * Our e2d sees no quorum, and etcd trusts other authorities than its files name: a restart may be
 * all that it needs. Files that refuse the other nodes would cut etcd off instead: it may refuse
 * e2d alone, and still have its vote.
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

export function lockIsGranted(_: RestartContext, outcome: TurnOutcome): boolean {
  return outcome.kind === 'granted';
}

/** Another version of etcd is ordered, and its programs are not here yet. */
export function binaryIsMissing(context: RestartContext): boolean {
  return isSettled(context) && versionToFetch(context) !== null;
}

/** The first member is about to get another version, and the store has no snapshot of before. */
export function upgradeNeedsSnapshot(context: RestartContext): boolean {
  const { settings, securedSettings } = context;
  if (settings.snapshots === null || !versionChanges(context)) return false;
  if (securedSettings === requestedMark(context)) return false;
  return restartIsDue(context) && noneRunsAsRequested(context);
}

/** An earlier minor version is next here: etcd has to take the data there before it can start. */
export function dataNeedsDowngrade(context: RestartContext): boolean {
  return isSettled(context) && settingsAreDue(context) && versionGoesDown(context);
}

export function downgradeIsCancelled(context: RestartContext): boolean {
  return !versionGoesDown(context);
}

export function restartedEtcdIsDown(context: RestartContext): boolean {
  return !restartedEtcdServes(context);
}

/** Another version serves here: it is watched for a while before the next member gets it. */
export function newVersionHasServed(context: RestartContext): boolean {
  return versionChanges(context) && restartedEtcdServes(context);
}

/** All members run the very version ordered: nobody waits for the end of this turn. */
export function noMemberIsNext(context: RestartContext): boolean {
  const { version } = settingsOrdered(context.identity);
  return allRunAsRequested(context) && requestedVersion(context) === version;
}

export function lockIsLost({ restart: { turn } }: RestartContext): boolean {
  return turn === null;
}

/**
 * etcd has served again since it was restarted. Earlier probes do not count: they were forgotten
 * when it ended.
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
