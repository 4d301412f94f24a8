import { catchUpRequest, finishRequest } from '../../backup/lifetime.ts';
import { type Chart, supervised } from '../../runtime/chart-setup.ts';
import { withData, withError, withField, withOutput } from '../../runtime/params.ts';
import { savePlanStepRequest } from '../plan-steps.ts';
import { restoreContext } from './context.ts';
import {
  choiceRequest,
  confirmationRequest,
  copyBinaryRequest,
  dropPlanRequest,
  fetchRequest,
  installRequest,
  lastBackupRequest,
  lossRequest,
  stageRequest,
  stopRequest,
  withdrawalRequest,
} from './effect-inputs.ts';
import { onCommittedFailed, onFailed, watchServingEtcd, whenEtcdExits } from './failures.ts';
import { restoreSetup } from './setup.ts';

/**
 * A two-phase commit over gossip, as for a new cluster. The coordinator announces its proposal
 * before it restores the snapshot, so that all nodes restore in parallel. A node acknowledges, and
 * the coordinator commits, only after it has restored the snapshot next to its data directory. No
 * data is moved before the commit.
 */
const active = restoreSetup.createStateConfig({
  description: 'Restores the same snapshot on all nodes. Nothing changes before all agree (S4).',
  initial: 'checkingIfSnapshotNeeded',
  on: {
    'restoreRequest.accepted': {
      target: '.agreeingOnSnapshotAndMembers',
      actions: 'forgetChoice',
      meta: { rule: 'S4' },
    },
  },
  states: {
    checkingIfSnapshotNeeded: {
      description: 'Checks whether a running cluster must be backed up first.',
      always: [
        { guard: 'planIsLaunched', target: 'discardingOldAgreement', meta: { rule: 'S4' } },
        { guard: 'copyLacksEtcd', target: 'downloadingEtcd', meta: { rule: 'S2' } },
        { guard: 'rollbackIsRequested', target: 'takingSnapshot', meta: { rule: 'S2' } },
        { target: 'agreeingOnSnapshotAndMembers' },
      ],
    },
    discardingOldAgreement: {
      description: 'Drops a completed plan, because the cluster that it created is lost.',
      invoke: {
        id: 'forgetPlan',
        src: 'writeIdentity',
        input: ({ context }) => dropPlanRequest(context),
        onDone: {
          target: 'agreementSaved',
          actions: withOutput('send identity.written'),
        },
        onError: onFailed,
      },
    },
    downloadingEtcd: {
      description:
        'Each node downloads the target etcd version before the keys are copied. Writes continue.',
      invoke: [
        watchServingEtcd,
        {
          id: 'fetchForCopy',
          src: 'fetchEtcd',
          input: ({ context }) => copyBinaryRequest(context),
          onDone: { actions: withOutput('send etcd.fetched') },
          onError: onFailed,
        },
      ],
      on: { 'etcd.exited': whenEtcdExits },
      always: { guard: 'copyHasEtcd', target: 'takingSnapshot', meta: { rule: 'S2' } },
      after: {
        equippingDeadline: {
          target: 'retrying',
          actions: 'failForMissingBinary',
          meta: { rule: 'S2' },
        },
      },
    },
    takingSnapshot: {
      description:
        'Takes a snapshot of the data to be discarded, at the start and before the commit. A ' +
        'rollback requires it.',
      tags: ['danger'],
      invoke: {
        id: 'secureBeforeRestore',
        src: 'takeSnapshot',
        input: ({ context }) => lastBackupRequest(context),
        onDone: {
          target: 'agreeingOnSnapshotAndMembers',
          actions: [withOutput('send snapshot.taken'), 'recordLastCheck'],
        },
        onError: onFailed,
      },
      on: {
        // The cluster accepted writes during the stall, so the final snapshot must be taken again.
        'loop.delayed': {
          guard: withField('processWasStalled', 'delayMs'),
          target: 'takingSnapshot',
          reenter: true,
          meta: { rule: 'S17' },
        },
      },
    },
    agreeingOnSnapshotAndMembers: {
      description: 'Reads the other nodes’ view of the plan, and chooses the next step.',
      entry: ['send decision.outdated', 'chooseNextStep'],
      invoke: watchServingEtcd,
      on: {
        'etcd.exited': whenEtcdExits,
        'gossip.changed': { actions: 'chooseNextStep' },
      },
      always: [
        {
          guard: 'restoreIsOver',
          target: '#restore-from-snapshot.inactive',
          actions: 'send path.ended',
          meta: { rule: 'S2' },
        },
        {
          guard: 'rollbackWaitsForOthers',
          target: '#restore-from-snapshot.inactive',
          actions: 'send restore.waiting',
          meta: { rule: 'S4' },
        },
        { guard: { type: 'planStepIs', params: 'choose' }, target: 'choosingSnapshot' },
        { guard: { type: 'planStepIs', params: 'fetch' }, target: 'prefetchingSnapshot' },
        { guard: 'rollbackNeedsConfirmation', target: 'confirmingRollback', meta: { rule: 'S2' } },
        { guard: 'proposalIsOwn', target: 'savingAgreement', meta: { rule: 'S4' } },
        { guard: 'plannedSnapshotIsStaged', target: 'savingAgreement', meta: { rule: 'S4' } },
        {
          guard: { type: 'planStepIs', params: 'acknowledge' },
          target: 'stagingData',
          meta: { rule: 'S4' },
        },
        {
          guard: { type: 'planStepIs', params: 'release' },
          target: 'savingAgreement',
          meta: { rule: 'S4' },
        },
        { guard: 'boundSnapshotIsNotStaged', target: 'stagingData', meta: { rule: 'S4' } },
        { guard: 'commitNeedsSnapshot', target: 'takingSnapshot', meta: { rule: 'S2' } },
        { guard: 'lossIsUnconfirmed', target: 'confirmingClusterLost', meta: { rule: 'S2' } },
        {
          guard: { type: 'planStepIs', params: 'commit' },
          target: 'savingAgreement',
          meta: { rule: 'S4' },
        },
        {
          guard: { type: 'planStepIs', params: 'launch' },
          target: 'savingAgreement',
          meta: { rule: 'S4' },
        },
        {
          guard: 'othersCannotRollBack',
          target: 'withdrawingProposal',
          actions: 'failForOtherNodes',
          meta: { rule: 'S2' },
        },
      ],
      after: {
        planRetry: {
          target: 'agreeingOnSnapshotAndMembers',
          reenter: true,
          actions: 'fetchAgainIfUnusable',
        },
      },
    },
    choosingSnapshot: {
      description: 'Downloads the newest valid snapshot, and reports why newer ones were skipped.',
      invoke: [
        watchServingEtcd,
        {
          id: 'chooseSnapshot',
          src: 'chooseSnapshot',
          input: ({ context }) => choiceRequest(context),
          onDone: {
            target: 'agreeingOnSnapshotAndMembers',
            actions: { type: 'recordChoice', params: ({ event }) => event.output.choice },
            meta: { rule: 'S4' },
          },
          onError: onFailed,
        },
      ],
      on: { 'etcd.exited': whenEtcdExits },
    },
    prefetchingSnapshot: {
      description: 'Downloads in advance the snapshot that the coordinator is likely to choose.',
      invoke: {
        id: 'fetchAhead',
        src: 'fetchAhead',
        input: ({ context }) => fetchRequest(context),
        onDone: {
          target: 'agreeingOnSnapshotAndMembers',
          actions: [
            'recordFetched',
            { type: 'recordUsableSnapshot', params: ({ event }) => event.output.fit },
          ],
        },
        onError: {
          target: 'agreeingOnSnapshotAndMembers',
          actions: ['recordFetched', withError('send error.reported')],
        },
      },
    },
    stagingData: {
      description: 'Restores the plan’s snapshot next to the data directory, and checks it.',
      invoke: [
        watchServingEtcd,
        {
          id: 'stageSnapshot',
          src: 'stageSnapshot',
          input: ({ context }) => stageRequest(context),
          onDone: [
            {
              guard: 'rebuildIsProposed',
              target: 'confirmingClusterLost',
              actions: { type: 'recordStaged', params: ({ event }) => event.output },
              meta: { rule: 'S15' },
            },
            {
              target: 'agreeingOnSnapshotAndMembers',
              actions: { type: 'recordStaged', params: ({ event }) => event.output },
            },
          ],
          onError: [
            { guard: 'proposalIsPending', ...onFailed, target: 'withdrawingProposal' },
            { guard: withError('ownDataIsGone'), ...onFailed, target: 'withdrawingProposal' },
            onFailed,
          ],
        },
      ],
      on: { 'etcd.exited': whenEtcdExits },
    },
    withdrawingProposal: {
      description: 'Withdraws this node’s proposal, because a node cannot restore it.',
      tags: ['danger'],
      invoke: {
        id: 'withdrawProposal',
        src: 'writeIdentity',
        input: ({ context }) => withdrawalRequest(context),
        onDone: {
          target: 'retrying',
          actions: withOutput('send identity.written'),
        },
        onError: onFailed,
      },
    },
    confirmingRollback: {
      description: 'Confirms the rollback request with the running cluster.',
      invoke: {
        id: 'vouchForOrder',
        src: 'vouchForOrder',
        input: ({ context }) => confirmationRequest(context),
        onDone: {
          target: 'agreeingOnSnapshotAndMembers',
          actions: { type: 'recordConfirmation', params: ({ event }) => event.output.planId },
          meta: { rule: 'S2' },
        },
        onError: onFailed,
      },
    },
    savingAgreement: {
      description: 'Writes the step to disk, so that a crash cannot undo this node’s promise.',
      invoke: {
        id: 'pinRestore',
        src: 'writeIdentity',
        input: ({ context }) => savePlanStepRequest(context),
        onDone: {
          target: 'agreementSaved',
          actions: withOutput('send identity.written'),
        },
        onError: onFailed,
      },
    },
    agreementSaved: {
      description: 'The step is saved. Installs the staged data, or continues with the next step.',
      always: [
        { guard: 'rollbackNeedsFlush', target: 'uploadingChanges', meta: { rule: 'S30' } },
        { guard: 'replacedEtcdMayRun', target: 'stoppingOldEtcd', meta: { rule: 'S4' } },
        { guard: 'planIsLaunched', target: 'installingData', meta: { rule: 'S4' } },
        { guard: 'rebuildIsProposed', target: 'checkingForOtherRecovery', meta: { rule: 'S15' } },
        { target: 'agreeingOnSnapshotAndMembers' },
      ],
    },
    checkingForOtherRecovery: {
      description: 'A rebuild needs no agreement. Waits for gossip to show any competing rebuild.',
      after: { hearsay: { target: 'confirmingClusterLost' } },
    },
    confirmingClusterLost: {
      description: 'Checks that the cluster is still lost. Its machines may have returned.',
      invoke: {
        id: 'confirmLoss',
        src: 'confirmLoss',
        input: ({ context }) => lossRequest(context),
        onDone: { target: 'agreeingOnSnapshotAndMembers', actions: 'recordLastCheck' },
        onError: [
          {
            guard: 'rebuildIsProposed',
            ...onFailed,
            target: 'withdrawingProposal',
            meta: { rule: 'S15' },
          },
          { ...onFailed, target: 'withdrawingProposal', meta: { rule: 'S2' } },
        ],
      },
    },
    uploadingChanges: {
      description: 'Uploads the latest changes before etcd stops, so that little is left to do.',
      invoke: {
        id: 'uploadBeforeRollback',
        src: 'storeChanges',
        input: ({ context }) => catchUpRequest(context),
        onDone: { target: 'stoppingOldEtcd', actions: withOutput('send changes.stored') },
        onError: {
          target: 'stoppingOldEtcd',
          actions: withError('send error.reported'),
          meta: { rule: 'S19' },
        },
      },
      after: { lastChangesDeadline: { target: 'stoppingOldEtcd', meta: { rule: 'S19' } } },
    },
    stoppingOldEtcd: {
      description: 'Stops etcd, so that the old cluster serves no more clients.',
      invoke: {
        id: 'stopReplacedEtcd',
        src: 'stopEtcd',
        input: ({ context }) => stopRequest(context),
        onDone: [
          {
            guard: 'replacedDataNeedsBackup',
            target: 'finishingBackup',
            actions: 'send etcd.stopped',
            meta: { rule: 'S30' },
          },
          { target: 'installingData', actions: 'send etcd.stopped' },
        ],
        onError: onCommittedFailed,
      },
    },
    finishingBackup: {
      description: 'Uploads the last writes from the database of the stopped etcd (S30).',
      invoke: {
        id: 'finishBackup',
        src: 'finishBackup',
        input: ({ context }) => finishRequest(context),
        onDone: { target: 'installingData' },
        onError: {
          target: 'installingData',
          actions: withError('send error.reported'),
          meta: { rule: 'S19' },
        },
      },
      after: { finishBackupDeadline: { target: 'installingData', meta: { rule: 'S19' } } },
    },
    installingData: {
      description: 'Moves the old data aside, and moves the restored data into its place.',
      invoke: {
        id: 'installSnapshot',
        src: 'installSnapshot',
        input: ({ context }) => installRequest(context),
        onDone: {
          target: '#restore-from-snapshot.inactive',
          actions: ['recordRestored', 'launchFromPlan'],
          meta: { rule: 'S5' },
        },
        onError: [
          {
            ...onCommittedFailed,
            guard: withError('undoIsDue'),
            target: '#restore-from-snapshot.inactive',
            actions: [...onCommittedFailed.actions, 'send restore.outdated'],
            meta: { rule: 'S2' },
          },
          onCommittedFailed,
        ],
      },
    },
    retrying: {
      description: 'A step failed. Checks everything again after a pause.',
      tags: ['danger'],
      after: {
        restoreRetry: [
          {
            guard: 'undoIsToBeRepeated',
            target: '#restore-from-snapshot.inactive',
            actions: 'send restore.outdated',
            meta: { rule: 'S2' },
          },
          { target: '#restore-from-snapshot.inactive', actions: 'send path.ended' },
        ],
      },
    },
  },
});

export const restoreFromSnapshot: Chart = {
  context: restoreContext,
  machine: restoreSetup.createMachine({
    id: 'restore-from-snapshot',
    description: 'Restores the cluster from a backup, or rebuilds it from one member’s data.',
    ...supervised(active),
    on: {
      'restoreRequest.accepted': { actions: 'forgetChoice' },
      'restoreRequest.withdrawn': { actions: withData('recordWithdrawal') },
      'restore.confirmed': { actions: withData('recordConfirmation') },
      'restore.cancelled': { actions: 'forgetRollback' },
    },
  }),
};
