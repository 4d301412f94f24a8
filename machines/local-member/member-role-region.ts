import { withError, withField, withOutput } from '../runtime/params.ts';
import {
  damagedLeaderRequest,
  highWaterMarkRequest,
  keptRecordRequest,
  meetPeersRequest,
  moveRequest,
  promotionRequest,
  publishRequest,
  recordRequest,
  settledIdentityRequest,
} from './member-role.ts';
import { memberSetup } from './setup.ts';

export const memberRoleRegion = memberSetup.createStateConfig({
  description: 'Tracks this node’s member from learner to voter.',
  initial: 'unknown',
  states: {
    unknown: {
      description: 'etcd has not yet reported whether this member is a learner or a voter.',
      always: [
        { guard: 'isLearner', target: 'learner', meta: { rule: 'S13' } },
        { guard: 'isSettled', target: 'voter' },
        { guard: 'isVoter', target: 'registering' },
      ],
    },
    learner: {
      description:
        'The learner is catching up, and must stay close to the leader to be promoted (S13).',
      on: {
        'members.observed': {
          guard: withField('hasCaughtUp', 'atMs'),
          target: 'promoting',
          meta: { rule: 'S13' },
        },
      },
      always: { guard: 'isVoter', target: 'registering' },
    },
    promoting: {
      description: 'Asks the cluster to promote the learner to a voter.',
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
      description:
        'The promotion was refused or failed, or the lock was busy. Retries after a pause.',
      always: { guard: 'isVoter', target: 'registering' },
      after: { promotionRetry: { target: 'learner' } },
    },
    promoted: {
      description: 'The member was promoted. Waits for this node’s etcd to confirm that.',
      always: { guard: 'isVoter', target: 'registering' },
    },
    registering: {
      description: 'Records this node’s identity, in the cluster and on disk.',
      initial: 'ensuringClusterRecord',
      states: {
        ensuringClusterRecord: {
          description: 'Creates the cluster record if it is missing, and reads it.',
          invoke: {
            id: 'recordCluster',
            src: 'recordCluster',
            input: ({ context }) => recordRequest(context),
            onDone: {
              target: 'clusterRecordRead',
              actions: withOutput('send record.read'),
              meta: { rule: 'S7' },
            },
            onError: {
              target: 'retrying',
              actions: withError('recordSettleError'),
            },
          },
        },
        clusterRecordRead: {
          description: 'The supervisor copies the cluster record into the identity.',
          always: 'savingIdentity',
        },
        savingIdentity: {
          description: 'Writes the member ID, cluster ID and lineage to the identity file (S8).',
          invoke: {
            id: 'rememberIdentity',
            src: 'writeIdentity',
            input: ({ context }) => settledIdentityRequest(context),
            onDone: {
              target: 'identitySaved',
              actions: withOutput('send identity.written'),
              meta: { rule: 'S8' },
            },
            onError: {
              target: 'retrying',
              actions: withError('recordSettleError'),
            },
          },
        },
        identitySaved: {
          description: 'Checks that the identity matches what etcd reports now.',
          always: [
            { guard: 'growsFromOne', target: 'startingGossip', meta: { rule: 'S25' } },
            { guard: 'isSettled', target: '#member.active.role.voter' },
            { target: 'retrying' },
          ],
        },
        startingGossip: {
          description: 'Starts gossip, because a single-member cluster is about to grow.',
          invoke: {
            id: 'meetPeers',
            src: 'meetPeers',
            input: ({ context }) => meetPeersRequest(context),
            onDone: [
              { guard: 'isSettled', target: '#member.active.role.voter' },
              { target: 'retrying' },
            ],
            onError: {
              target: 'retrying',
              actions: withError('recordSettleError'),
            },
          },
        },
        retrying: {
          description: 'The step failed. Retries after a pause.',
          after: { settleRetry: { target: 'ensuringClusterRecord' } },
        },
      },
    },
    voter: {
      entry: 'markMemberRegistered',
      description: 'The member is a voter, and its identity and the cluster record are saved.',
      invoke: [
        {
          id: 'keepRecord',
          src: 'keepRecord',
          input: ({ context }) => keptRecordRequest(context),
          onDone: { target: 'voter', reenter: true, meta: { rule: 'S22' } },
          onError: {
            target: 'voter',
            reenter: true,
            actions: withError('send error.reported'),
          },
        },
        {
          id: 'rememberReach',
          src: 'rememberReach',
          input: ({ context }) => highWaterMarkRequest(context),
          onDone: { target: 'voter', reenter: true },
          onError: { target: 'voter', reenter: true },
        },
        {
          id: 'publishCertificates',
          src: 'publishCertificates',
          input: ({ context }) => publishRequest(context),
          onDone: { target: 'voter', reenter: true },
          onError: { target: 'voter', reenter: true },
        },
      ],
      on: {
        'etcd.probed': {
          guard: withField('desiredStateHasChanged', 'probe'),
          target: 'registering',
          meta: { rule: 'S25' },
        },
      },
      always: [
        { guard: 'isMisplaced', target: 'updatingPeerUrl', meta: { rule: 'S10' } },
        { guard: 'leadsWithDamagedData', target: 'givingUpLeadership', meta: { rule: 'S38' } },
      ],
    },
    givingUpLeadership: {
      description: 'Transfers leadership, because this member’s data is damaged.',
      invoke: {
        id: 'giveUpLeadership',
        src: 'handOverLeadership',
        input: ({ context }) => damagedLeaderRequest(context),
        onDone: { target: 'leadershipOffered' },
        onError: { target: 'leadershipOffered', actions: withError('send error.reported') },
      },
    },
    leadershipOffered: {
      description: 'Waits for the probes to show another leader, and retries if they do not.',
      after: { refusalRetry: { target: 'voter' } },
    },
    updatingPeerUrl: {
      description: 'Updates the peer URL of a member that has moved or was started by hand.',
      invoke: {
        id: 'move',
        src: 'changeMembership',
        input: ({ context }) => moveRequest(context),
        onDone: {
          target: 'peerUrlUpdated',
          actions: withOutput('recordChange'),
        },
        onError: {
          target: 'peerUrlUpdated',
          actions: withError('send error.reported'),
        },
      },
    },
    peerUrlUpdated: {
      description:
        'Waits for the member list to show the new peer URL, and retries if it does not.',
      after: { refusalRetry: { target: 'registering' } },
    },
  },
});
