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
  initial: 'beginning',
  on: {
    'restoreRequest.accepted': {
      target: '.agreeing',
      actions: 'forgetChoice',
      meta: { rule: 'S4' },
    },
  },
  states: {
    beginning: {
      description: 'Checks whether a running cluster must be backed up first.',
      always: [
        { guard: 'planIsLaunched', target: 'forgetting', meta: { rule: 'S4' } },
        { guard: 'copyLacksEtcd', target: 'equipping', meta: { rule: 'S2' } },
        { guard: 'rollbackIsRequested', target: 'securing', meta: { rule: 'S2' } },
        { target: 'agreeing' },
      ],
    },
    forgetting: {
      description: 'Drops a completed plan, because the cluster that it created is lost.',
      invoke: {
        id: 'forgetPlan',
        src: 'writeIdentity',
        input: ({ context }) => dropPlanRequest(context),
        onDone: {
          target: 'pinned',
          actions: withOutput('send identity.written'),
        },
        onError: onFailed,
      },
    },
    equipping: {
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
      always: { guard: 'copyHasEtcd', target: 'securing', meta: { rule: 'S2' } },
      after: {
        equippingDeadline: {
          target: 'faltering',
          actions: 'failForMissingBinary',
          meta: { rule: 'S2' },
        },
      },
    },
    securing: {
      description:
        'Takes a snapshot of the data to be discarded, at the start and before the commit. A ' +
        'rollback requires it.',
      tags: ['danger'],
      invoke: {
        id: 'secureBeforeRestore',
        src: 'takeSnapshot',
        input: ({ context }) => lastBackupRequest(context),
        onDone: {
          target: 'agreeing',
          actions: [withOutput('send snapshot.taken'), 'recordLastCheck'],
        },
        onError: onFailed,
      },
      on: {
        // The cluster accepted writes during the stall, so the final snapshot must be taken again.
        'loop.delayed': {
          guard: withField('processWasStalled', 'delayMs'),
          target: 'securing',
          reenter: true,
          meta: { rule: 'S17' },
        },
      },
    },
    agreeing: {
      description: 'Reads the other nodes’ view of the plan, and chooses the next step.',
      entry: ['send decision.outdated', 'stepPlan'],
      invoke: watchServingEtcd,
      on: {
        'etcd.exited': whenEtcdExits,
        'gossip.changed': { actions: 'stepPlan' },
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
        { guard: { type: 'planStepIs', params: 'choose' }, target: 'choosing' },
        { guard: { type: 'planStepIs', params: 'fetch' }, target: 'fetchingAhead' },
        { guard: 'rollbackNeedsConfirmation', target: 'vouching', meta: { rule: 'S2' } },
        { guard: 'proposalIsOwn', target: 'pinning', meta: { rule: 'S4' } },
        { guard: 'plannedSnapshotIsStaged', target: 'pinning', meta: { rule: 'S4' } },
        {
          guard: { type: 'planStepIs', params: 'acknowledge' },
          target: 'staging',
          meta: { rule: 'S4' },
        },
        {
          guard: { type: 'planStepIs', params: 'release' },
          target: 'pinning',
          meta: { rule: 'S4' },
        },
        { guard: 'boundSnapshotIsNotStaged', target: 'staging', meta: { rule: 'S4' } },
        { guard: 'commitNeedsSnapshot', target: 'securing', meta: { rule: 'S2' } },
        { guard: 'lossIsUnconfirmed', target: 'confirming', meta: { rule: 'S2' } },
        {
          guard: { type: 'planStepIs', params: 'commit' },
          target: 'pinning',
          meta: { rule: 'S4' },
        },
        {
          guard: { type: 'planStepIs', params: 'launch' },
          target: 'pinning',
          meta: { rule: 'S4' },
        },
        {
          guard: 'othersCannotRollBack',
          target: 'withdrawing',
          actions: 'failForOtherNodes',
          meta: { rule: 'S2' },
        },
      ],
      after: { planRetry: { target: 'agreeing', reenter: true, actions: 'fetchAgainIfUnusable' } },
    },
    choosing: {
      description: 'Downloads the newest valid snapshot, and reports why newer ones were skipped.',
      invoke: [
        watchServingEtcd,
        {
          id: 'chooseSnapshot',
          src: 'chooseSnapshot',
          input: ({ context }) => choiceRequest(context),
          onDone: {
            target: 'agreeing',
            actions: { type: 'recordChoice', params: ({ event }) => event.output.choice },
            meta: { rule: 'S4' },
          },
          onError: onFailed,
        },
      ],
      on: { 'etcd.exited': whenEtcdExits },
    },
    fetchingAhead: {
      description: 'Downloads in advance the snapshot that the coordinator is likely to choose.',
      invoke: {
        id: 'fetchAhead',
        src: 'fetchAhead',
        input: ({ context }) => fetchRequest(context),
        onDone: {
          target: 'agreeing',
          actions: [
            'recordFetched',
            { type: 'recordUsableSnapshot', params: ({ event }) => event.output.fit },
          ],
        },
        onError: {
          target: 'agreeing',
          actions: ['recordFetched', withError('send error.reported')],
        },
      },
    },
    staging: {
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
              target: 'confirming',
              actions: { type: 'recordStaged', params: ({ event }) => event.output.planId },
              meta: { rule: 'S15' },
            },
            {
              target: 'agreeing',
              actions: { type: 'recordStaged', params: ({ event }) => event.output.planId },
            },
          ],
          onError: [{ guard: 'proposalIsPending', ...onFailed, target: 'withdrawing' }, onFailed],
        },
      ],
      on: { 'etcd.exited': whenEtcdExits },
    },
    withdrawing: {
      description: 'Withdraws this node’s proposal, because a node cannot restore it.',
      tags: ['danger'],
      invoke: {
        id: 'withdrawProposal',
        src: 'writeIdentity',
        input: ({ context }) => withdrawalRequest(context),
        onDone: {
          target: 'faltering',
          actions: withOutput('send identity.written'),
        },
        onError: onFailed,
      },
    },
    vouching: {
      description: 'Confirms the rollback request with the running cluster.',
      invoke: {
        id: 'vouchForOrder',
        src: 'vouchForOrder',
        input: ({ context }) => confirmationRequest(context),
        onDone: {
          target: 'agreeing',
          actions: { type: 'recordConfirmation', params: ({ event }) => event.output.planId },
          meta: { rule: 'S2' },
        },
        onError: onFailed,
      },
    },
    pinning: {
      description: 'Writes the step to disk, so that a crash cannot undo this node’s promise.',
      invoke: {
        id: 'pinRestore',
        src: 'writeIdentity',
        input: ({ context }) => savePlanStepRequest(context),
        onDone: {
          target: 'pinned',
          actions: withOutput('send identity.written'),
        },
        onError: onFailed,
      },
    },
    pinned: {
      description: 'The step is saved. Installs the staged data, or continues with the next step.',
      always: [
        { guard: 'replacedEtcdMayRun', target: 'shuttingOut', meta: { rule: 'S4' } },
        { guard: 'planIsLaunched', target: 'installing', meta: { rule: 'S4' } },
        { guard: 'rebuildIsProposed', target: 'heralding', meta: { rule: 'S15' } },
        { target: 'agreeing' },
      ],
    },
    heralding: {
      description: 'A rebuild needs no agreement. Waits for gossip to show any competing rebuild.',
      after: { hearsay: { target: 'confirming' } },
    },
    confirming: {
      description: 'Checks that the cluster is still lost. Its machines may have returned.',
      invoke: {
        id: 'confirmLoss',
        src: 'confirmLoss',
        input: ({ context }) => lossRequest(context),
        onDone: { target: 'agreeing', actions: 'recordLastCheck' },
        onError: [
          {
            guard: 'rebuildIsProposed',
            ...onFailed,
            target: 'withdrawing',
            meta: { rule: 'S15' },
          },
          { ...onFailed, target: 'withdrawing', meta: { rule: 'S2' } },
        ],
      },
    },
    shuttingOut: {
      description: 'Stops etcd, so that the old cluster serves no more clients.',
      invoke: {
        id: 'stopReplacedEtcd',
        src: 'stopEtcd',
        input: ({ context }) => stopRequest(context),
        onDone: { target: 'installing', actions: 'send etcd.stopped' },
        onError: onCommittedFailed,
      },
    },
    installing: {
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
            guard: withError('rebuildIsOutdated'),
            target: '#restore-from-snapshot.inactive',
            actions: [...onCommittedFailed.actions, 'send restore.outdated'],
            meta: { rule: 'S2' },
          },
          onCommittedFailed,
        ],
      },
    },
    faltering: {
      description: 'A step failed. Checks everything again after a pause.',
      tags: ['danger'],
      after: {
        restoreRetry: { target: '#restore-from-snapshot.inactive', actions: 'send path.ended' },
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
