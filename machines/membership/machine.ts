import { securingDeadlineMs, snapshotBeforeChange } from '../backup/snapshot-inputs.ts';
import { backoffMs } from '../runtime/backoff.ts';
import type { Chart } from '../runtime/chart-setup.ts';
import { chartSetup, supervised } from '../runtime/chart-setup.ts';
import { because } from '../runtime/effect-input.ts';
import { withError, withOutput } from '../runtime/params.ts';
import { capRetryMs, changeIsCapped, recordChange } from './change-results.ts';
import {
  concludeSettingsRequest,
  concludeSizeRequest,
  departureIsDue,
  departureNeedsSnapshot,
  memberIsSuspected,
  membershipContext,
  noMemberIsSuspected,
  noRemovalIsPending,
  ownLeaderIsToLeave,
  removalIsDue,
  removalNeedsSnapshot,
  removalRequest,
  settingsAreReached,
  sizeIsReached,
} from './decisions.ts';

const chart = chartSetup({
  context: membershipContext,
  invokes: [
    'takeSnapshot',
    'changeMembership',
    'handOverLeadership',
    'concludeSize',
    'concludeSettings',
  ],
  guards: {
    memberIsSuspected,
    ownLeaderIsToLeave,
    departureNeedsSnapshot,
    departureIsDue,
    sizeIsReached,
    settingsAreReached,
    noMemberIsSuspected,
    removalNeedsSnapshot,
    removalIsDue,
    noRemovalIsPending,
    changeIsCapped,
  },
  actions: { recordChange },
  delays: {
    securingDeadline: securingDeadlineMs,
    membershipCooldown: (context) => backoffMs(context.failedChanges, [2_000, 60_000], context),
    capRetry: capRetryMs,
  },
});

/**
 * The region for the steward's duty to remove members that are gone for good, learners that never
 * caught up, and those that are more than an operator wants.
 */
const active = chart.createStateConfig({
  description: 'Watches the other members, and removes one only by S10 to S14.',
  initial: 'watching',
  states: {
    watching: {
      description: 'No evidence against anyone, and nobody is to leave by an order.',
      always: [
        { guard: 'memberIsSuspected', target: 'suspecting', meta: { rule: 'S11' } },
        { guard: 'ownLeaderIsToLeave', target: 'handingOver', meta: { rule: 'S25' } },
        { guard: 'departureNeedsSnapshot', target: 'securing', meta: { rule: 'S25' } },
        { guard: 'departureIsDue', target: 'removing', meta: { rule: 'S25' } },
        { guard: 'sizeIsReached', target: 'concluding', meta: { rule: 'S25' } },
        { guard: 'settingsAreReached', target: 'concludingSettings', meta: { rule: 'S25' } },
      ],
    },
    suspecting: {
      description: 'Evidence against a member holds; any break in it starts the time anew.',
      always: [
        { guard: 'noMemberIsSuspected', target: 'watching' },
        { guard: 'removalNeedsSnapshot', target: 'securing', meta: { rule: 'S11' } },
        { guard: 'removalIsDue', target: 'removing', meta: { rule: 'S11' } },
        { guard: 'sizeIsReached', target: 'concluding', meta: { rule: 'S25' } },
      ],
    },
    securing: {
      description: 'A snapshot first; without one the removal goes on, for S19 says so.',
      always: { guard: 'noRemovalIsPending', target: 'watching' },
      invoke: {
        id: 'secureBeforeRemoval',
        src: 'takeSnapshot',
        input: ({ context }) => snapshotBeforeChange(context),
        onDone: {
          target: 'secured',
          actions: withOutput('send snapshot.taken'),
        },
        onError: {
          target: 'secured',
          actions: withError('send snapshot.failed'),
          meta: { rule: 'S19' },
        },
      },
      after: { securingDeadline: { target: 'secured', meta: { rule: 'S19' } } },
    },
    secured: {
      description: 'Does the evidence still hold? The snapshot took its time.',
      always: [
        { guard: 'removalIsDue', target: 'removing', meta: { rule: 'S11' } },
        { target: 'watching' },
      ],
    },
    removing: {
      description: 'Has the member removed, under the lock and on evidence gathered afresh.',
      invoke: {
        id: 'remove',
        src: 'changeMembership',
        input: ({ context }) => removalRequest(context),
        onDone: [
          {
            guard: withOutput('changeIsCapped'),
            target: 'capped',
            actions: withOutput('recordChange'),
            meta: { rule: 'S14' },
          },
          {
            target: 'cooldown',
            actions: withOutput('recordChange'),
            meta: { rule: 'S11' },
          },
        ],
        onError: {
          target: 'cooldown',
          actions: withError('send error.reported'),
        },
      },
    },
    handingOver: {
      description: 'Our own member leads, and is told to leave: another one takes over first.',
      invoke: {
        id: 'handOverBeforeLeaving',
        src: 'handOverLeadership',
        input: ({ context: { identity } }) => ({
          passedBy: (identity.leaving ?? []).map(({ id }) => id),
          ...because('S25', 'the leader is told to leave, and nobody is to wait for a new one'),
        }),
        onDone: { target: 'cooldown' },
        onError: {
          target: 'cooldown',
          actions: withError('send error.reported'),
        },
      },
    },
    concluding: {
      description: 'The cluster has the size that was ordered: its record is to say so.',
      invoke: {
        id: 'concludeSize',
        src: 'concludeSize',
        input: ({ context }) => concludeSizeRequest(context),
        onDone: { target: 'cooldown' },
        onError: {
          target: 'cooldown',
          actions: withError('send error.reported'),
        },
      },
    },
    concludingSettings: {
      description: 'Every member’s etcd runs with the settings ordered: the record is to say so.',
      invoke: {
        id: 'concludeSettings',
        src: 'concludeSettings',
        input: ({ context }) => concludeSettingsRequest(context),
        onDone: { target: 'cooldown' },
        onError: {
          target: 'cooldown',
          actions: withError('send error.reported'),
        },
      },
    },
    cooldown: {
      description: 'The cluster gets time to show the outcome before the next change (S14).',
      after: { membershipCooldown: { target: 'watching' } },
    },
    capped: {
      description: 'The hour’s cap on removals is reached: an operator should look (S14).',
      tags: ['danger', 'waitsForOperator'],
      after: { capRetry: { target: 'watching' } },
    },
  },
});

export const membership: Chart = {
  context: membershipContext,
  machine: chart.createMachine({
    id: 'membership',
    description: 'Removes dead members, and completes a change of the cluster’s size or settings.',
    ...supervised(active),
  }),
};
