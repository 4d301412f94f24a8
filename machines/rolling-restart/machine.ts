import { snapshotBeforeChange } from '../backup/snapshot-inputs.ts';
import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
import { withData, withError, withOutput } from '../runtime/params.ts';
import { restartContext } from './context.ts';
import {
  binaryIsMissing,
  certificatesGoFirst,
  dataNeedsDowngrade,
  downgradeIsCancelled,
  etcdIsNotCutOff,
  etcdMayBeCutOff,
  etcdWasStopped,
  lockIsGranted,
  lockIsLost,
  lockIsNotNeeded,
  newVersionHasServed,
  noMemberIsNext,
  restartDeadlineMs,
  restartedEtcdIsDown,
  restartedEtcdServes,
  restartIsDue,
  restartRetryMs,
  stoppedWithoutLock,
  upgradeNeedsSnapshot,
} from './decisions.ts';
import { binaryRequest, lockRequest, releaseRequest, storageRequest } from './effect-inputs.ts';
import { versionTrialMs } from './progress.ts';
import {
  becomeBusy,
  becomeIdle,
  countFailedSnapshot,
  forgetBinary,
  forgetRequestError,
  recordBinary,
  recordDowngrade,
  recordEtcdStopped,
  recordRestartError,
  recordUpgradeSnapshot,
  recordVersionError,
  restartWithoutLock,
  skipRestart,
  takeTurn,
} from './results.ts';

const chart = chartSetup({
  context: restartContext,
  invokes: ['fetchEtcd', 'takeSnapshot', 'lowerStorage', 'takeTurn', 'yieldTurn'],
  guards: {
    etcdWasStopped,
    certificatesGoFirst,
    binaryIsMissing,
    upgradeNeedsSnapshot,
    dataNeedsDowngrade,
    restartIsDue,
    etcdMayBeCutOff,
    etcdIsNotCutOff,
    downgradeIsCancelled,
    lockIsGranted,
    lockIsLost,
    lockIsNotNeeded,
    stoppedWithoutLock,
    newVersionHasServed,
    restartedEtcdServes,
    restartedEtcdIsDown,
    noMemberIsNext,
  },
  actions: {
    recordBinary,
    recordVersionError,
    takeTurn,
    skipRestart,
    recordRestartError,
    becomeIdle,
    becomeBusy,
    restartWithoutLock,
    recordDowngrade,
    recordEtcdStopped,
    forgetRequestError,
    forgetBinary,
    recordUpgradeSnapshot,
    countFailedSnapshot,
  },
  delays: {
    /** The back-off after any denied or failed restart, whatever the restart is for. */
    certificateRetry: restartRetryMs,
    cutOffPause: 10_000,
    turnDeadline: restartDeadlineMs,
    trial: versionTrialMs,
  },
});

/** etcd reads its CAs, its flags and its binary only when it starts. */
const active = chart.createStateConfig({
  description: 'Restarts this member while it holds the restart lock (S14).',
  initial: 'checkingLock',
  states: {
    checkingLock: {
      description: 'Checks whether etcd exited while this node held the restart lock.',
      always: [
        { guard: 'etcdWasStopped', target: 'restarting', meta: { rule: 'S14' } },
        { target: 'idle' },
      ],
    },
    idle: {
      description: 'No restart is due.',
      entry: 'becomeIdle',
      exit: 'becomeBusy',
      always: [
        { guard: 'certificatesGoFirst' },
        { guard: 'binaryIsMissing', target: 'downloadingEtcd', meta: { rule: 'S23' } },
        { guard: 'upgradeNeedsSnapshot', target: 'takingSnapshot', meta: { rule: 'S6' } },
        { guard: 'dataNeedsDowngrade', target: 'downgradingData', meta: { rule: 'S23' } },
        { guard: 'restartIsDue', target: 'acquiringLock', meta: { rule: 'S14' } },
        { guard: 'etcdMayBeCutOff', target: 'isolatedByOldCa', meta: { rule: 'S14' } },
      ],
    },
    isolatedByOldCa: {
      description: 'etcd has no quorum and trusts outdated CAs. Will restart without the lock.',
      tags: ['danger'],
      always: { guard: 'etcdIsNotCutOff', target: 'idle' },
      after: {
        cutOffPause: { target: 'restarting', actions: 'restartWithoutLock', meta: { rule: 'S14' } },
      },
    },
    downloadingEtcd: {
      description: 'Downloads the requested etcd version. All nodes need it before any restarts.',
      invoke: {
        id: 'fetchEtcd',
        src: 'fetchEtcd',
        input: ({ context }) => binaryRequest(context),
        onDone: {
          target: 'idle',
          actions: withOutput('recordBinary'),
        },
        onError: {
          target: 'retrying',
          actions: withError('recordVersionError'),
        },
      },
    },
    takingSnapshot: {
      description: 'Takes a snapshot before the first member changes version.',
      invoke: {
        id: 'secureBeforeUpgrade',
        src: 'takeSnapshot',
        input: ({ context }) => snapshotBeforeChange(context),
        onDone: {
          target: 'idle',
          actions: [withOutput('send snapshot.taken'), 'recordUpgradeSnapshot'],
        },
        onError: {
          target: 'retrying',
          actions: [withError('send snapshot.failed'), 'countFailedSnapshot'],
          meta: { rule: 'S19' },
        },
      },
    },
    downgradingData: {
      description: 'etcd downgrades its data, so that the earlier version can read it.',
      // Otherwise the downgrade would start again after it was cancelled.
      always: { guard: 'downgradeIsCancelled', target: 'idle' },
      invoke: {
        id: 'lowerStorage',
        src: 'lowerStorage',
        input: ({ context }) => storageRequest(context),
        onDone: { target: 'acquiringLock', actions: 'recordDowngrade' },
        onError: {
          target: 'retrying',
          actions: withError('recordVersionError'),
        },
      },
    },
    acquiringLock: {
      description: 'Requests the restart lock.',
      invoke: {
        id: 'takeTurn',
        src: 'takeTurn',
        input: ({ context }) => lockRequest(context),
        onDone: [
          {
            guard: withOutput('lockIsNotNeeded'),
            target: 'releasingLock',
            actions: withOutput('skipRestart'),
          },
          {
            guard: withOutput('lockIsGranted'),
            target: 'restarting',
            actions: withOutput('takeTurn'),
            meta: { rule: 'S14' },
          },
          {
            target: 'retrying',
            actions: withOutput('takeTurn'),
            meta: { rule: 'S14' },
          },
        ],
        onError: {
          target: 'retrying',
          actions: withError('recordRestartError'),
        },
      },
    },
    restarting: {
      description: 'Transfers leadership, restarts etcd, and waits until it serves again.',
      always: [
        { guard: 'lockIsLost', target: 'retrying' },
        { guard: 'stoppedWithoutLock', target: 'idle' },
        { guard: 'newVersionHasServed', target: 'verifyingNewVersion', meta: { rule: 'S23' } },
        { guard: 'restartedEtcdServes', target: 'releasingLock', meta: { rule: 'S14' } },
      ],
      after: { turnDeadline: { target: 'retrying' } },
    },
    verifyingNewVersion: {
      description: 'Checks that the new version keeps serving before the next member restarts.',
      always: [
        { guard: 'restartedEtcdIsDown', target: 'restarting' },
        { guard: 'noMemberIsNext', target: 'releasingLock' },
      ],
      after: { trial: { target: 'releasingLock' } },
    },
    releasingLock: {
      description: 'Releases the restart lock for the next node.',
      invoke: {
        id: 'yieldTurn',
        src: 'yieldTurn',
        input: ({ context }) => releaseRequest(context),
        onDone: { target: 'idle' },
        onError: {
          target: 'retrying',
          actions: withError('recordRestartError'),
        },
      },
    },
    retrying: {
      description:
        'The lock is busy, a safety rule forbids the restart, or a step failed. Retries.',
      after: { certificateRetry: { target: 'idle' } },
    },
  },
});

export const rollingRestart: Chart = {
  context: restartContext,
  machine: chart.createMachine({
    id: 'rolling-restart',
    description: 'Restarts etcd for new settings, a new version or a new CA.',
    ...supervised(active),
    on: {
      'restart.etcdStopped': { actions: 'recordEtcdStopped' },
      'restart.failed': { actions: withData('recordRestartError') },
      'settings.requested': { actions: 'forgetRequestError' },
      'fallback.cleared': { actions: 'forgetBinary' },
      'etcd.fetched': { actions: withData('recordBinary') },
    },
  }),
};
