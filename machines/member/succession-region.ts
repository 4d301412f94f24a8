import { rivalsOf } from '../lifecycle/succession.ts';
import type { NodeEvent } from '../node/events.ts';
import { withstandRequest, yieldRequest } from '../node/requests.ts';
import { faultOf, nodeSetup, onObserverBroken } from '../runtime/chart-setup.ts';
import { seekerOf } from './status.ts';

/**
 * The transition after a standstill that was long enough to build a cluster: this node took no
 * writes meanwhile, so the time for which our cluster has had quorum counts anew.
 */
const beginAgain = {
  guard: {
    type: 'stoodStillForLong',
    params: ({ event }: { readonly event: { readonly delayMs: number } }) => event.delayMs,
  },
  target: 'undisputed',
  reenter: true,
  actions: 'doubtSelf',
  meta: { rule: 'S17' },
} as const;

export type Surveyed = Extract<NodeEvent, { readonly type: 'cluster.surveyed' }>;

/** Remembers the cluster that took the place of ours, on the way to `yielding`. */
export const giveWay = [
  {
    type: 'takeAnswer',
    params: ({ event }: { readonly event: Surveyed }) => event.answer,
  },
  {
    type: 'noteSuccessor',
    params: ({ event }: { readonly event: Surveyed }) => event.answer,
  },
] as const;

/**
 * An operator may take a cluster for lost, and have it rebuilt from one of its nodes; later the
 * others come back with a quorum of their own, and give way. It is different where they were only
 * cut off from him and took writes all the time: then a person has to choose between the two
 * clusters.
 */
export const succession = nodeSetup.createStateConfig({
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
          actions: { type: 'takeWithstood', params: ({ event }) => event.output },
          meta: { rule: 'S15' },
        },
        onError: {
          target: 'contested',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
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
        { guard: 'matesWithstand', target: 'withstanding', meta: { rule: 'S15' } },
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
          guard: { type: 'clusterIsContinued', params: ({ event }) => event.answer },
          target: '#node.active.yielding',
          actions: giveWay,
          meta: { rule: 'S15' },
        },
      },
      always: [
        { guard: 'rivalsAreGone', target: 'undisputed' },
        { guard: 'matesWithstand', target: 'withstanding', meta: { rule: 'S15' } },
      ],
    },
  },
});

/**
 * Ends the etcd of a cluster that was replaced, so that it takes no more writes that the new
 * cluster would lack; or one beside a second disk, at once, before the two elect one another. The
 * data stays for now (S3).
 */
export const yielding = nodeSetup.createStateConfig({
  description:
    'This member’s etcd ends: another cluster took the place of ours (S15), or a member has two disks (S22).',
  invoke: {
    id: 'endReplacedEtcd',
    src: 'stopEtcd',
    input: ({ context }) => yieldRequest(context),
    onDone: { target: '#node.active.deciding', actions: 'forgetEtcd', meta: { rule: 'S15' } },
    onError: {
      target: '#node.active.deciding',
      actions: [{ type: 'takeFault', params: ({ event }) => faultOf(event.error) }, 'keepEtcd'],
      meta: { rule: 'S15' },
    },
  },
});
