import type { Chart } from '../../runtime/chart-setup.ts';
import { supervised } from '../../runtime/chart-setup.ts';
import { because } from '../../runtime/effect-input.ts';
import { withData, withError, withField, withOutput } from '../../runtime/params.ts';
import { planPinRequest } from '../plan-steps.ts';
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
  withdrawalRequest,
} from './effect-inputs.ts';
import { onCommittedFailed, onFailed, watchServingEtcd, whenEtcdEnds } from './failures.ts';
import { restoreSetup } from './setup.ts';

/**
 * restore-from-snapshot: a two-phase commit over gossip, as for a new cluster. The coordinator
 * tells its proposal before it restores the snapshot, so that all nodes restore it at the same
 * time. Another node acknowledges, and the coordinator commits, only once the pinned snapshot is
 * restored beside its own data dir; until the commit nothing moves.
 */
const active = restoreSetup.createStateConfig({
  description:
    'Brings one pinned snapshot back on every node of a plan; a failure leaves all as it was (S4).',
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
      description: 'Is there a running cluster to be secured first?',
      always: [
        { guard: 'planIsLaunched', target: 'forgetting', meta: { rule: 'S4' } },
        { guard: 'copyLacksEtcd', target: 'equipping', meta: { rule: 'S2' } },
        { guard: 'rollbackIsRequested', target: 'securing', meta: { rule: 'S2' } },
        { target: 'agreeing' },
      ],
    },
    forgetting: {
      description: 'The plan that this node launched came true, and what it made is lost.',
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
      description: 'Every node gets the etcd that all keys are to be copied for; clients write on.',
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
      on: { 'etcd.exited': whenEtcdEnds },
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
        'A fresh snapshot of what is about to be left behind, at first and once all are ready; without one, no way back.',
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
        // The cluster has written on meanwhile: the last snapshot has to be a late one.
        'loop.delayed': {
          guard: withField('processWasStalled', 'delayMs'),
          target: 'securing',
          reenter: true,
          meta: { rule: 'S17' },
        },
      },
    },
    agreeing: {
      description: 'Looks at what the other nodes say of the plan, and takes the next step.',
      entry: ['send decision.outdated', 'stepPlan'],
      invoke: watchServingEtcd,
      on: {
        'etcd.exited': whenEtcdEnds,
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
        { guard: { type: 'planSaysTo', params: 'choose' }, target: 'choosing' },
        { guard: { type: 'planSaysTo', params: 'fetch' }, target: 'fetchingAhead' },
        { guard: 'rollbackNeedsConfirmation', target: 'vouching', meta: { rule: 'S2' } },
        { guard: 'proposalIsOwn', target: 'pinning', meta: { rule: 'S4' } },
        { guard: 'plannedSnapshotIsStaged', target: 'pinning', meta: { rule: 'S4' } },
        {
          guard: { type: 'planSaysTo', params: 'acknowledge' },
          target: 'staging',
          meta: { rule: 'S4' },
        },
        {
          guard: { type: 'planSaysTo', params: 'release' },
          target: 'pinning',
          meta: { rule: 'S4' },
        },
        { guard: 'boundSnapshotIsNotStaged', target: 'staging', meta: { rule: 'S4' } },
        { guard: 'commitNeedsSnapshot', target: 'securing', meta: { rule: 'S2' } },
        { guard: 'lossIsUnconfirmed', target: 'confirming', meta: { rule: 'S2' } },
        {
          guard: { type: 'planSaysTo', params: 'commit' },
          target: 'pinning',
          meta: { rule: 'S4' },
        },
        {
          guard: { type: 'planSaysTo', params: 'launch' },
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
      description: 'Fetches the newest snapshot that can be opened; the others are told why not.',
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
      on: { 'etcd.exited': whenEtcdEnds },
    },
    fetchingAhead: {
      description: 'Fetches what the coordinator is likely to choose; it decides nothing.',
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
      description: 'Restores the plan’s very snapshot beside the data dir, and opens the result.',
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
          onError: [{ guard: 'proposalStands', ...onFailed, target: 'withdrawing' }, onFailed],
        },
      ],
      on: { 'etcd.exited': whenEtcdEnds },
    },
    withdrawing: {
      description:
        'What this node proposed cannot be restored, here or elsewhere: the others are let go.',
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
      description: 'A cluster that goes back must itself hold the order to do so.',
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
      description: 'Writes the step durably: a promise that a crash could forget is none.',
      invoke: {
        id: 'pinRestore',
        src: 'writeIdentity',
        input: ({ context }) => planPinRequest(context),
        onDone: {
          target: 'pinned',
          actions: withOutput('send identity.written'),
        },
        onError: onFailed,
      },
    },
    pinned: {
      description: 'The step counts: what was staged is installed, or the next step looked for.',
      always: [
        { guard: 'replacedEtcdMayRun', target: 'shuttingOut', meta: { rule: 'S4' } },
        { guard: 'planIsLaunched', target: 'installing', meta: { rule: 'S4' } },
        { guard: 'rebuildIsProposed', target: 'heralding', meta: { rule: 'S15' } },
        { target: 'agreeing' },
      ],
    },
    heralding: {
      description:
        'Nobody has to agree to a rebuild: gossip has time to show another one, of two orders at a time.',
      after: { hearsay: { target: 'confirming' } },
    },
    confirming: {
      description: 'Is the cluster still lost? Its machines, or a network, may be back by now.',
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
      description: 'etcd of the cluster that goes back is stopped: it serves nobody any more.',
      invoke: {
        id: 'stopReplacedEtcd',
        src: 'stopEtcd',
        input: ({ context }) => ({
          graceMs: context.settings.stopGraceMs,
          ...because('S4', 'all nodes of the plan have the snapshot ready, and it is committed'),
        }),
        onDone: { target: 'installing', actions: 'send etcd.stopped' },
        onError: onCommittedFailed,
      },
    },
    installing: {
      description: 'What lies in the data dir is moved aside, and the restored data into place.',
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
      description: 'A step failed: all is looked at anew after a pause.',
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
