import { rivalsOf } from '../lifecycle/rival-clusters.ts';
import { clusterQueryOf } from '../node/identities.ts';
import { onObserverError, withError, withField, withOutput } from '../runtime/params.ts';
import { withstandRequest } from './other-clusters.ts';
import { memberSetup } from './setup.ts';

/**
 * Handles a stall that was long enough to build another cluster. This node accepted no writes
 * during it, so the time for which the cluster has had quorum starts again.
 */
const restartAfterStall = {
  guard: withField('processWasStalled', 'delayMs'),
  target: 'awaitingQuorum',
  reenter: true,
  actions: 'distrustObservations',
  meta: { rule: 'S17' },
} as const;

/**
 * An operator may consider a cluster lost and rebuild it from one node. If the other nodes return
 * later with a quorum of their own, they step down. But if they were only partitioned and kept
 * accepting writes, an operator has to choose between the two clusters.
 */
export const splitBrainRegion = memberSetup.createStateConfig({
  description: 'Detects split brain: a second cluster of the same origin that accepts writes.',
  initial: 'awaitingQuorum',
  states: {
    awaitingQuorum: {
      description: 'Gossip shows no second cluster, and this cluster does not serve yet.',
      always: [
        { guard: 'rivalsAreRecorded', target: 'bothAcceptedWrites', meta: { rule: 'S15' } },
        { guard: 'rivalsAreAlive', target: 'waitingForPeers', meta: { rule: 'S15' } },
        { guard: 'isSettled', target: 'quorumJustGained' },
      ],
    },
    quorumJustGained: {
      description: 'Gossip shows no second cluster. This cluster has only just gained quorum.',
      always: [
        { guard: 'quorumIsLost', target: 'awaitingQuorum' },
        { guard: 'rivalsAreRecorded', target: 'bothAcceptedWrites', meta: { rule: 'S15' } },
        { guard: 'rivalsAreAlive', target: 'waitingForPeers', meta: { rule: 'S15' } },
      ],
      after: { establishment: { target: 'noOtherCluster' } },
      on: { 'loop.delayed': restartAfterStall },
    },
    noOtherCluster: {
      description: 'Gossip shows no second cluster. This cluster has had quorum for a while.',
      always: [
        { guard: 'quorumIsLost', target: 'awaitingQuorum' },
        { guard: 'rivalsWereMissed', target: 'recordingOtherCluster', meta: { rule: 'S15' } },
        { guard: 'rivalsAreAlive', target: 'waitingForPeers', meta: { rule: 'S17' } },
      ],
      on: { 'loop.delayed': restartAfterStall },
    },
    recordingOtherCluster: {
      description: 'Records and announces that this cluster had quorum before the other appeared.',
      invoke: {
        id: 'rememberRival',
        src: 'writeIdentity',
        input: ({ context }) => withstandRequest(context),
        onDone: {
          target: 'bothAcceptedWrites',
          actions: withOutput('send rivals.recorded'),
          meta: { rule: 'S15' },
        },
        onError: {
          target: 'bothAcceptedWrites',
          actions: withError('send error.reported'),
        },
      },
    },
    bothAcceptedWrites: {
      description: 'Both clusters accepted writes. An operator has to choose one.',
      tags: ['danger', 'waitsForOperator'],
      always: { guard: 'rivalsAreGone', target: 'awaitingQuorum' },
    },
    waitingForPeers: {
      description: 'There are two clusters. Waits to hear whether a peer had quorum all along.',
      tags: ['danger'],
      always: [
        { guard: 'rivalsAreGone', target: 'awaitingQuorum' },
        { guard: 'peersKeepServing', target: 'recordingOtherCluster', meta: { rule: 'S15' } },
      ],
      after: { hearsay: { target: 'otherClusterFound' } },
    },
    otherClusterFound: {
      description:
        'There are two clusters. This one steps down if the other has replaced it (S15).',
      tags: ['danger'],
      invoke: {
        id: 'surveyRivals',
        src: 'surveyRivals',
        input: ({ context }) => ({
          seeker: clusterQueryOf(context),
          clientUrls: [
            ...(context.observation?.members ?? []).flatMap((member) => member.clientUrls),
            ...rivalsOf(context).map(({ clientUrl }) => clientUrl),
          ],
        }),
        onError: onObserverError,
      },
      on: {
        'cluster.surveyed': {
          guard: withField('clusterIsContinued', 'answer'),
          target: '#member.inactive',
          actions: withField('send cluster.replaced', 'answer'),
          meta: { rule: 'S15' },
        },
      },
      always: [
        { guard: 'rivalsAreGone', target: 'awaitingQuorum' },
        { guard: 'peersKeepServing', target: 'recordingOtherCluster', meta: { rule: 'S15' } },
      ],
    },
  },
});
