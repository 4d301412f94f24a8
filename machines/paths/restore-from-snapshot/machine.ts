import { because, planPinRequest, spentPlanRequest } from '../../node/requests.ts';
import { faultOf, nodeSetup } from '../../runtime/chart-setup.ts';
import {
  choiceRequest,
  confirmationRequest,
  equippingRequest,
  fetchRequest,
  installRequest,
  lossRequest,
  securingRequest,
  stageRequest,
  withdrawalRequest,
} from './effect-inputs.ts';
import { onCommittedFailed, onFailed, watchServingEtcd, whenEtcdEnds } from './failures.ts';

/**
 * restore-from-snapshot: a two-phase commit over gossip, as for a new cluster. The coordinator
 * tells its proposal before it restores the snapshot, so that all nodes restore it at the same
 * time. Another node acknowledges, and the coordinator commits, only once the pinned snapshot is
 * restored beside its own data dir; until the commit nothing moves.
 */
export const restoringFromSnapshot = nodeSetup.createStateConfig({
  description:
    'Brings one pinned snapshot back on every node of a plan; a failure leaves all as it was (S4).',
  initial: 'beginning',
  on: {
    'gossip.changed': {
      actions: [{ type: 'takePeers', params: ({ event }) => event }, 'decideUnlessBound'],
    },
    'operator.restore.requested': [
      {
        guard: { type: 'callOffIsFit', params: ({ event }) => event.order },
        actions: [{ type: 'takeOrder', params: ({ event }) => event.order }, 'limitOrder'],
        target: '.agreeing',
        meta: { rule: 'S2' },
      },
      {
        // The snapshot that is tried again and again may be of no use for good.
        guard: { type: 'approvalIsFit', params: ({ event }) => event.order },
        actions: [{ type: 'takeOrder', params: ({ event }) => event.order }, 'limitOrder'],
        target: '.agreeing',
        meta: { rule: 'S4' },
      },
    ],
  },
  states: {
    beginning: {
      description: 'Is there a running cluster to be secured first?',
      always: [
        { guard: 'planIsLaunched', target: 'forgetting', meta: { rule: 'S4' } },
        { guard: 'copyLacksEtcd', target: 'equipping', meta: { rule: 'S2' } },
        { guard: 'runningClusterIsToGoBack', target: 'securing', meta: { rule: 'S2' } },
        { target: 'agreeing' },
      ],
    },
    forgetting: {
      description: 'The plan that this node launched came true, and what it made is lost.',
      invoke: {
        id: 'forgetPlan',
        src: 'writeIdentity',
        input: ({ context }) => spentPlanRequest(context),
        onDone: {
          target: 'agreeing',
          actions: { type: 'takeIdentity', params: ({ event }) => event.output },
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
          input: ({ context }) => equippingRequest(context),
          onDone: { actions: { type: 'noteEtcdFetched', params: ({ event }) => event.output } },
          onError: onFailed,
        },
      ],
      on: { 'etcd.exited': whenEtcdEnds },
      always: { guard: 'copyHasEtcd', target: 'securing', meta: { rule: 'S2' } },
      after: {
        equippingDeadline: {
          target: 'faltering',
          actions: 'takeLackOfEtcd',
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
        input: ({ context }) => securingRequest(context),
        onDone: {
          target: 'agreeing',
          actions: [
            { type: 'takeSnapshotTaken', params: ({ event }) => event.output },
            'noteSecured',
          ],
        },
        onError: onFailed,
      },
      on: {
        // The cluster has written on meanwhile: the last snapshot has to be a late one.
        'loop.delayed': {
          guard: { type: 'stoodStillForLong', params: ({ event }) => event.delayMs },
          target: 'securing',
          reenter: true,
          meta: { rule: 'S17' },
        },
      },
    },
    agreeing: {
      description: 'Looks at what the other nodes say of the plan, and takes the next step.',
      entry: ['decideUnlessBound', 'stepPlan'],
      invoke: watchServingEtcd,
      on: {
        'etcd.exited': whenEtcdEnds,
        'gossip.changed': {
          actions: [
            { type: 'takePeers', params: ({ event }) => event },
            'decideUnlessBound',
            'stepPlan',
          ],
        },
      },
      always: [
        {
          guard: 'restoreIsOver',
          target: '#node.active.deciding',
          actions: ['keepEtcd', 'dropOrder'],
          meta: { rule: 'S2' },
        },
        {
          guard: 'planToGoBackRests',
          target: '#node.active.deciding',
          actions: ['keepEtcd', 'forgetAnswer'],
          meta: { rule: 'S4' },
        },
        { guard: { type: 'planSaysTo', params: 'choose' }, target: 'choosing' },
        { guard: { type: 'planSaysTo', params: 'fetch' }, target: 'fetchingAhead' },
        { guard: 'orderNeedsVoucher', target: 'vouching', meta: { rule: 'S2' } },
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
        { guard: 'commitIsUnsecured', target: 'securing', meta: { rule: 'S2' } },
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
          guard: 'othersCannotGoBack',
          target: 'withdrawing',
          actions: 'takeInability',
          meta: { rule: 'S2' },
        },
      ],
      after: { planRetry: { target: 'agreeing', reenter: true, actions: 'fetchUnlessFit' } },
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
            actions: { type: 'takeChoice', params: ({ event }) => event.output.choice },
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
          actions: ['noteFetched', { type: 'takeFit', params: ({ event }) => event.output.fit }],
        },
        onError: {
          target: 'agreeing',
          actions: [
            'noteFetched',
            { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
          ],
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
              actions: { type: 'takeStaged', params: ({ event }) => event.output.planId },
              meta: { rule: 'S15' },
            },
            {
              target: 'agreeing',
              actions: { type: 'takeStaged', params: ({ event }) => event.output.planId },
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
          actions: { type: 'takeIdentity', params: ({ event }) => event.output },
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
          actions: { type: 'takeConfirmed', params: ({ event }) => event.output.planId },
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
          actions: { type: 'takeIdentity', params: ({ event }) => event.output },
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
        onDone: { target: 'agreeing', actions: 'noteSecured' },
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
        onDone: { target: 'installing', actions: 'forgetEtcd' },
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
          target: '#node.active.running',
          actions: ['launchFromPlan', 'noteRestored'],
          meta: { rule: 'S5' },
        },
        onError: [
          {
            ...onCommittedFailed,
            guard: { type: 'rebuildIsOutdated', params: ({ event }) => faultOf(event.error) },
            target: '#node.active.takingBack.moving',
            actions: [...onCommittedFailed.actions, 'dropOrder'],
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
        restoreRetry: { target: '#node.active.deciding', actions: ['keepEtcd', 'dropOrder'] },
      },
    },
  },
});
