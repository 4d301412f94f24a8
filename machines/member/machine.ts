import { changes } from '../backup/change-log-region.ts';
import { backup, proof } from '../backup/machine.ts';
import { controlStore } from '../control-store/machine.ts';
import { space } from '../defrag/machine.ts';
import { endpoints } from '../k8s-endpoints/machine.ts';
import { membership } from '../membership/machine.ts';
import { publishRequest } from '../node/certificate-requests.ts';
import type { NodeContext } from '../node/context.ts';
import {
  keptRecordRequest,
  moveRequest,
  promotionRequest,
  reachRequest,
  recordRequest,
  settledPinRequest,
} from '../node/requests.ts';
import { meetPeersRequest } from '../node/size-requests.ts';
import { orders } from '../restore-requests/machine.ts';
import { certificates } from '../rolling-restart/machine.ts';
import { faultOf, nodeSetup, onObserverBroken } from '../runtime/chart-setup.ts';
import { tlsMigration } from '../tls-migration/machine.ts';
import { etcd } from './etcd-region.ts';
import { pulse } from './pulse-region.ts';
import { seekerOf } from './status.ts';
import { giveWay, type Surveyed, succession } from './succession-region.ts';

/** Asks the other nodes whether a cluster took the place of ours, until ours is seen to serve. */
const askForSuccessor = {
  id: 'surveySuccessor',
  src: 'surveySuccessor',
  input: ({ context }: { readonly context: NodeContext }) => seekerOf(context),
  onError: onObserverBroken,
} as const;

/** One did: our etcd ends, with whatever it could still acknowledge. */
const whenReplaced = {
  guard: {
    type: 'placeIsTaken',
    params: ({ event }: { readonly event: Surveyed }) => event.answer,
  },
  target: '#node.active.yielding',
  actions: giveWay,
  meta: { rule: 'S15' },
} as const;

/** Something else was ordered meanwhile, perhaps because etcd does not start here. */
const whenOrdered = {
  actions: {
    type: 'takeLaterOrders',
    params: ({ event }: { readonly event: Surveyed }) => event.answer,
  },
  meta: { rule: 'S25' },
} as const;

/** A restore that was cut short has split the cluster: this node goes back to the others. */
const whenNeededBack = {
  guard: 'oldClusterNeedsUs',
  target: '#node.active.takingBack',
  meta: { rule: 'S18' },
} as const;

/** Two disks of one member: no quorum may come of the older one. */
const besideSecondDisk = {
  guard: 'memberHasSecondDisk',
  target: '#node.active.yielding',
  meta: { rule: 'S22' },
} as const;

/** The region for quorum: linearizable reads of the cluster, through this node's own etcd. */
const quorum = nodeSetup.createStateConfig({
  description: 'Quorum, as a linearizable read through our own etcd tells.',
  initial: 'unknown',
  states: {
    unknown: {
      description: 'Not asked yet: others may know that our cluster was replaced (S15).',
      invoke: askForSuccessor,
      on: { 'cluster.surveyed': [whenReplaced, whenOrdered] },
      always: [
        { guard: 'quorumIsHeld', target: 'held' },
        { guard: 'quorumIsLost', target: 'lost' },
        whenNeededBack,
        besideSecondDisk,
      ],
    },
    held: {
      description: 'A linearizable read succeeded.',
      always: [
        { guard: 'nothingIsKnown', target: 'unknown' },
        { guard: 'quorumIsLost', target: 'lost' },
      ],
    },
    lost: {
      description: 'Linearizable reads fail: nothing is changed until they succeed again (S10).',
      tags: ['danger'],
      invoke: askForSuccessor,
      on: {
        'cluster.surveyed': [
          whenReplaced,
          {
            guard: { type: 'answerIsRebuilt', params: ({ event }) => event.answer },
            target: '#node.active.deciding',
            actions: [{ type: 'takeAnswer', params: ({ event }) => event.answer }, 'keepEtcd'],
            meta: { rule: 'S15' },
          },
          {
            guard: { type: 'answerMissesUs', params: ({ event }) => event.answer },
            target: '#node.active.registeringAddress',
            actions: [{ type: 'takeAnswer', params: ({ event }) => event.answer }, 'keepEtcd'],
            meta: { rule: 'S22' },
          },
          whenOrdered,
        ],
      },
      always: [
        { guard: 'nothingIsKnown', target: 'unknown' },
        { guard: 'quorumIsHeld', target: 'held' },
        whenNeededBack,
        besideSecondDisk,
      ],
    },
  },
});

/** The region for this node's member in the cluster: a learner first, then a settled voter. */
const standing = nodeSetup.createStateConfig({
  description: 'Our own member’s standing in the cluster.',
  initial: 'unknown',
  states: {
    unknown: {
      description: 'Our etcd has not said yet what its member is.',
      always: [
        { guard: 'isLearner', target: 'learning', meta: { rule: 'S13' } },
        { guard: 'isSettled', target: 'voting' },
        { guard: 'isVoter', target: 'settling' },
      ],
    },
    learning: {
      description:
        'A learner, catching up; it votes only once it has stayed close to the leader (S13).',
      on: {
        'members.observed': {
          guard: { type: 'hasCaughtUp', params: ({ event }) => event.atMs },
          target: 'promoting',
          meta: { rule: 'S13' },
        },
      },
      always: { guard: 'isVoter', target: 'settling' },
    },
    promoting: {
      description: 'Asks the cluster to make the learner a voter.',
      invoke: {
        id: 'promote',
        src: 'changeMembership',
        input: ({ context }) => promotionRequest(context),
        onDone: [
          {
            guard: { type: 'changeIsDone', params: ({ event }) => event.output },
            target: 'promoted',
            actions: { type: 'takeChange', params: ({ event }) => event.output },
            meta: { rule: 'S13' },
          },
          {
            target: 'waitingToPromote',
            actions: { type: 'takeChange', params: ({ event }) => event.output },
          },
        ],
        onError: {
          target: 'waitingToPromote',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
    },
    waitingToPromote: {
      description: 'The promotion was refused, busy or failed; it is asked for again.',
      always: { guard: 'isVoter', target: 'settling' },
      after: { promotionRetry: { target: 'learning' } },
    },
    promoted: {
      description: 'The cluster made it a voter; our own etcd is about to say so.',
      always: { guard: 'isVoter', target: 'settling' },
    },
    settling: {
      description: 'Writes down who this node is, in the cluster and on disk.',
      initial: 'recording',
      states: {
        recording: {
          description: 'The cluster’s record is created if it is missing, and read.',
          invoke: {
            id: 'recordCluster',
            src: 'recordCluster',
            input: ({ context }) => recordRequest(context),
            onDone: {
              target: 'remembering',
              actions: { type: 'takeRecord', params: ({ event }) => event.output },
              meta: { rule: 'S7' },
            },
            onError: {
              target: 'retrying',
              actions: { type: 'takeSettleFault', params: ({ event }) => faultOf(event.error) },
            },
          },
        },
        remembering: {
          description: 'The identity file gets member id, cluster id and lineage (S8).',
          invoke: {
            id: 'rememberIdentity',
            src: 'writeIdentity',
            input: ({ context }) => settledPinRequest(context),
            onDone: {
              target: 'remembered',
              actions: { type: 'takeIdentity', params: ({ event }) => event.output },
              meta: { rule: 'S8' },
            },
            onError: {
              target: 'retrying',
              actions: { type: 'takeSettleFault', params: ({ event }) => faultOf(event.error) },
            },
          },
        },
        remembered: {
          description: 'Is it what our etcd says? It may have been silent when that was written.',
          always: [
            { guard: 'growsFromOne', target: 'meetingPeers', meta: { rule: 'S25' } },
            { guard: 'isSettled', target: '#node.active.running.standing.voting' },
            { target: 'retrying' },
          ],
        },
        meetingPeers: {
          description: 'A cluster of one, which has done without gossip, is to grow.',
          invoke: {
            id: 'meetPeers',
            src: 'meetPeers',
            input: ({ context }) => meetPeersRequest(context),
            onDone: [
              { guard: 'isSettled', target: '#node.active.running.standing.voting' },
              { target: 'retrying' },
            ],
            onError: {
              target: 'retrying',
              actions: { type: 'takeSettleFault', params: ({ event }) => faultOf(event.error) },
            },
          },
        },
        retrying: {
          description: 'It did not come through; it is tried again.',
          after: { settleRetry: { target: 'recording' } },
        },
      },
    },
    voting: {
      entry: 'noteSettled',
      description: 'A voter, and it remembers that it is one; so does the cluster’s record.',
      invoke: [
        {
          id: 'keepRecord',
          src: 'keepRecord',
          input: ({ context }) => keptRecordRequest(context),
          onDone: { target: 'voting', reenter: true, meta: { rule: 'S22' } },
          onError: {
            target: 'voting',
            reenter: true,
            actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
          },
        },
        {
          id: 'rememberReach',
          src: 'rememberReach',
          input: ({ context }) => reachRequest(context),
          onDone: { target: 'voting', reenter: true },
          onError: { target: 'voting', reenter: true },
        },
        {
          id: 'publishCertificates',
          src: 'publishCertificates',
          input: ({ context }) => publishRequest(context),
          onDone: { target: 'voting', reenter: true },
          onError: { target: 'voting', reenter: true },
        },
      ],
      on: {
        'etcd.probed': {
          guard: { type: 'sizeIsNews', params: ({ event }) => event.probe },
          target: 'settling',
          meta: { rule: 'S25' },
        },
      },
      always: { guard: 'isMisplaced', target: 'moving', meta: { rule: 'S10' } },
    },
    moving: {
      description: 'Lists this member where others find it: it was started by hand, or has moved.',
      invoke: {
        id: 'move',
        src: 'changeMembership',
        input: ({ context }) => moveRequest(context),
        onDone: {
          target: 'moved',
          actions: { type: 'takeChange', params: ({ event }) => event.output },
        },
        onError: {
          target: 'moved',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
    },
    moved: {
      description: 'The member list is about to say whether it is done; if not, it is asked again.',
      after: { refusalRetry: { target: 'settling' } },
    },
  },
});

/** The state in which this node runs etcd: fourteen regions side by side. */
export const running = nodeSetup.createStateConfig({
  description: 'Runs etcd, and tends the cluster with it and its snapshots.',
  type: 'parallel',
  exit: ['loseSight'],
  always: { guard: 'clusterWasTakenOver', target: '#node.active.yielding', meta: { rule: 'S29' } },
  on: {
    'etcd.probed': { actions: { type: 'takeProbe', params: ({ event }) => event.probe } },
    'operator.restore.requested': {
      guard: { type: 'orderIsFit', params: ({ event }) => event.order },
      target: '#node.active.restoringFromSnapshot',
      actions: [
        { type: 'takeOrder', params: ({ event }) => event.order },
        'limitOrder',
        'decideAnew',
        { type: 'takePath', params: 'restore-from-snapshot' },
      ],
      meta: { rule: 'S2' },
    },
    'members.observed': {
      actions: { type: 'takeObservation', params: ({ event }) => event },
    },
    'members.unlisted': {
      actions: { type: 'takeSilence', params: ({ event }) => event },
      meta: { rule: 'S24' },
    },
    // Only here is it known who else serves.
    'operator.stop.requested': {
      guard: 'stopEndsQuorum',
      target: '#node.stopping.backingUp',
      meta: { rule: 'S6' },
    },
  },
  states: {
    etcd,
    quorum,
    standing,
    membership,
    backup,
    proof,
    certificates,
    orders,
    pulse,
    space,
    succession,
    tlsMigration,
    endpoints,
    changes,
    controlStore,
  },
});
