import { withError, withField, withOutput } from '../runtime/params.ts';
import { memberSetup } from './setup.ts';
import {
  keptRecordRequest,
  meetPeersRequest,
  moveRequest,
  promotionRequest,
  publishRequest,
  reachRequest,
  recordRequest,
  settledPinRequest,
} from './standing.ts';

/** The region for this node's member in the cluster: a learner first, then a settled voter. */
export const standingRegion = memberSetup.createStateConfig({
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
          guard: withField('hasCaughtUp', 'atMs'),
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
            guard: withOutput('changeIsDone'),
            target: 'promoted',
            actions: withOutput('recordChange'),
            meta: { rule: 'S13' },
          },
          {
            target: 'waitingToPromote',
            actions: withOutput('recordChange'),
          },
        ],
        onError: {
          target: 'waitingToPromote',
          actions: withError('send error.reported'),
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
              target: 'recorded',
              actions: withOutput('send record.read'),
              meta: { rule: 'S7' },
            },
            onError: {
              target: 'retrying',
              actions: withError('recordSettleError'),
            },
          },
        },
        recorded: {
          description: 'The supervisor takes the record into the identity.',
          always: 'remembering',
        },
        remembering: {
          description: 'The identity file gets member id, cluster id and lineage (S8).',
          invoke: {
            id: 'rememberIdentity',
            src: 'writeIdentity',
            input: ({ context }) => settledPinRequest(context),
            onDone: {
              target: 'remembered',
              actions: withOutput('send identity.written'),
              meta: { rule: 'S8' },
            },
            onError: {
              target: 'retrying',
              actions: withError('recordSettleError'),
            },
          },
        },
        remembered: {
          description: 'Is it what our etcd says? It may have been silent when that was written.',
          always: [
            { guard: 'growsFromOne', target: 'meetingPeers', meta: { rule: 'S25' } },
            { guard: 'isSettled', target: '#member.active.standing.voting' },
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
              { guard: 'isSettled', target: '#member.active.standing.voting' },
              { target: 'retrying' },
            ],
            onError: {
              target: 'retrying',
              actions: withError('recordSettleError'),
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
      entry: 'recordSettled',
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
            actions: withError('send error.reported'),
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
          guard: withField('desiredStateHasChanged', 'probe'),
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
          actions: withOutput('recordChange'),
        },
        onError: {
          target: 'moved',
          actions: withError('send error.reported'),
        },
      },
    },
    moved: {
      description: 'The member list is about to say whether it is done; if not, it is asked again.',
      after: { refusalRetry: { target: 'settling' } },
    },
  },
});
