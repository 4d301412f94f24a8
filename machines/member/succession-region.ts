import { rivalsOf } from '../lifecycle/succession.ts';
import { seekerOf } from '../node/identities.ts';
import { onObserverBroken, withError, withField, withOutput } from '../runtime/params.ts';
import { withstandRequest } from './other-clusters.ts';
import { memberSetup } from './setup.ts';

/**
 * The transition after a standstill that was long enough to build a cluster: this node took no
 * writes meanwhile, so the time for which our cluster has had quorum counts anew.
 */
const beginAgain = {
  guard: withField('processWasStalled', 'delayMs'),
  target: 'undisputed',
  reenter: true,
  actions: 'distrustObservations',
  meta: { rule: 'S17' },
} as const;

/**
 * An operator may take a cluster for lost, and have it rebuilt from one of its nodes; later the
 * others come back with a quorum of their own, and give way. It is different where they were only
 * cut off from him and took writes all the time: then a person has to choose between the two
 * clusters.
 */
export const successionRegion = memberSetup.createStateConfig({
  description: 'Whether another cluster of the same origin takes writes beside ours.',
  initial: 'undisputed',
  states: {
    undisputed: {
      description: 'Nobody says so in gossip, and ours does not serve yet.',
      always: [
        { guard: 'rivalsAreWithstood', target: 'contested', meta: { rule: 'S15' } },
        { guard: 'rivalsAreAlive', target: 'heard', meta: { rule: 'S15' } },
        { guard: 'isSettled', target: 'recent' },
      ],
    },
    recent: {
      description: 'Nobody says so in gossip, and ours has had quorum only since a moment.',
      always: [
        { guard: 'quorumIsLost', target: 'undisputed' },
        { guard: 'rivalsAreWithstood', target: 'contested', meta: { rule: 'S15' } },
        { guard: 'rivalsAreAlive', target: 'heard', meta: { rule: 'S15' } },
      ],
      after: { establishment: { target: 'established' } },
      on: { 'loop.delayed': beginAgain },
    },
    established: {
      description: 'Ours has had quorum for a while, and nobody says so in gossip.',
      always: [
        { guard: 'quorumIsLost', target: 'undisputed' },
        { guard: 'rivalsWereMissed', target: 'withstanding', meta: { rule: 'S15' } },
        { guard: 'rivalsAreAlive', target: 'heard', meta: { rule: 'S17' } },
      ],
      on: { 'loop.delayed': beginAgain },
    },
    withstanding: {
      description: 'Ours had quorum before the other one was seen: that is written down, and told.',
      invoke: {
        id: 'rememberRival',
        src: 'writeIdentity',
        input: ({ context }) => withstandRequest(context),
        onDone: {
          target: 'contested',
          actions: withOutput('send rivals.recorded'),
          meta: { rule: 'S15' },
        },
        onError: {
          target: 'contested',
          actions: withError('send error.reported'),
        },
      },
    },
    contested: {
      description: 'Both took writes, and neither gives way by itself: a person has to choose.',
      tags: ['danger', 'waitsForOperator'],
      always: { guard: 'rivalsAreGone', target: 'undisputed' },
    },
    heard: {
      description: 'There are two: does another member of ours know that ours had quorum?',
      tags: ['danger'],
      always: [
        { guard: 'rivalsAreGone', target: 'undisputed' },
        { guard: 'peersKeepServing', target: 'withstanding', meta: { rule: 'S15' } },
      ],
      after: { hearsay: { target: 'disputed' } },
    },
    disputed: {
      description: 'There are two: ours gives way if the other says that it took its place (S15).',
      tags: ['danger'],
      invoke: {
        id: 'surveyRivals',
        src: 'surveyRivals',
        input: ({ context }) => ({
          seeker: seekerOf(context),
          clientUrls: [
            ...(context.observation?.members ?? []).flatMap((member) => member.clientUrls),
            ...rivalsOf(context).map(({ clientUrl }) => clientUrl),
          ],
        }),
        onError: onObserverBroken,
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
        { guard: 'rivalsAreGone', target: 'undisputed' },
        { guard: 'peersKeepServing', target: 'withstanding', meta: { rule: 'S15' } },
      ],
    },
  },
});
