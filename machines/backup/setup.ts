import { backoffMs } from '../runtime/backoff.ts';
import { chartSetup } from '../runtime/chart-setup.ts';
import { changeLogIsEnabled, replacementPauseMs } from './change-log.ts';
import { backupContext } from './context.ts';
import {
  changeLogIsDue,
  changeLogMustStop,
  changesAreReady,
  recordChangesError,
  recordFollowedChanges,
  recordStoredChanges,
  resetWatchPosition,
} from './continuous-backup.ts';
import { etcdNeedsBackup, etcdNeedsNoBackup, nextBackupMs, noLogWasContinued } from './lifetime.ts';
import {
  aliveConfirmationMs,
  aliveRecordIsDue,
  aliveRecordIsNotDue,
  noteAliveAttempt,
} from './recording-alive.ts';
import {
  noLongerStandsIn,
  snapshotsAreNotOurs,
  snapshotsAreOurs,
  standInPauseMs,
  standsInForLeader,
} from './responsibility.ts';
import {
  recordRestoreTest,
  recordRestoreTestError,
  recordRestoreTests,
  restoreTestIsDue,
  restoreTestPauseMs,
  restoreTestsAreOurs,
} from './restore-tests.ts';
import {
  ancestorsMayExpire,
  beginPruningAncestors,
  forgetSnapshots,
  logIsSuperseded,
  pruningIsDue,
  recordPruning,
  recordSnapshot,
  recordSnapshotError,
  snapshotIsDue,
  snapshotIsToBeReplaced,
  snapshotPauseMs,
  snapshotRetryMs,
  storeIsFull,
  votersHaveChanged,
} from './taking-snapshots.ts';

export const backupSetup = chartSetup({
  context: backupContext,
  invokes: [
    'takeSnapshot',
    'thinStore',
    'readProofs',
    'proveSnapshot',
    'followChanges',
    'storeChanges',
    'recordAlive',
  ],
  guards: {
    standsInForLeader,
    snapshotsAreOurs,
    noLongerStandsIn,
    snapshotsAreNotOurs,
    votersHaveChanged,
    snapshotIsToBeReplaced,
    logIsSuperseded,
    snapshotIsDue,
    pruningIsDue,
    ancestorsMayExpire,
    storeIsFull,
    restoreTestsAreOurs,
    restoreTestIsDue,
    changeLogIsDue,
    changeLogMustStop,
    changesAreReady,
    changeLogIsEnabled,
    etcdNeedsBackup,
    etcdNeedsNoBackup,
    noLogWasContinued,
    aliveRecordIsDue,
    aliveRecordIsNotDue,
  },
  actions: {
    recordSnapshot,
    recordSnapshotError,
    recordStoredChanges,
    recordChangesError,
    beginPruningAncestors,
    recordPruning,
    recordRestoreTests,
    recordRestoreTestError,
    recordRestoreTest,
    recordFollowedChanges,
    forgetSnapshots,
    resetWatchPosition,
    noteAliveAttempt,
  },
  delays: {
    standInPause: standInPauseMs,
    snapshotPause: snapshotPauseMs,
    snapshotRetry: snapshotRetryMs,
    replacementPause: replacementPauseMs,
    nextBackup: nextBackupMs,
    aliveConfirmation: aliveConfirmationMs,
    proofPause: restoreTestPauseMs,
    changesRetry: (context) => backoffMs(context.changes?.failures ?? 0, [1_000, 30_000], context),
  },
});
