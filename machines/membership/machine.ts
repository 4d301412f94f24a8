import {
  preChangeSnapshotTimeoutMs,
  snapshotBeforeMemberChange,
} from '../backup/snapshot-inputs.ts';
import { backoffMs } from '../runtime/backoff.ts';
import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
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
    securingDeadline: preChangeSnapshotTimeoutMs,
    membershipCooldown: (context) => backoffMs(context.failedChanges, [2_000, 60_000], context),
    capRetry: capRetryMs,
  },
});

/**
 * The managing node removes members that are permanently gone, learners that never caught up, and
 * members beyond the desired size.
 */
const active = chart.createStateConfig({
  description: 'Watches the other members, and removes one only under rules S10 to S14.',
  initial: 'watching',
  states: {
    watching: {
      description: 'No member is suspected, and no removal is requested.',
      always: [
        { guard: 'memberIsSuspected', target: 'memberSuspected', meta: { rule: 'S11' } },
        { guard: 'ownLeaderIsToLeave', target: 'transferringLeadership', meta: { rule: 'S25' } },
        { guard: 'departureNeedsSnapshot', target: 'takingSnapshot', meta: { rule: 'S25' } },
        { guard: 'departureIsDue', target: 'removingMember', meta: { rule: 'S25' } },
        { guard: 'sizeIsReached', target: 'recordingSize', meta: { rule: 'S25' } },
        { guard: 'settingsAreReached', target: 'recordingSettings', meta: { rule: 'S25' } },
      ],
    },
    memberSuspected: {
      description: 'A member appears to be dead. Any gap in the evidence restarts the timeout.',
      always: [
        { guard: 'noMemberIsSuspected', target: 'watching' },
        { guard: 'removalNeedsSnapshot', target: 'takingSnapshot', meta: { rule: 'S11' } },
        { guard: 'removalIsDue', target: 'removingMember', meta: { rule: 'S11' } },
        { guard: 'sizeIsReached', target: 'recordingSize', meta: { rule: 'S25' } },
      ],
    },
    takingSnapshot: {
      description: 'Takes a snapshot before the removal, which continues even if that fails (S19).',
      always: { guard: 'noRemovalIsPending', target: 'watching' },
      invoke: {
        id: 'secureBeforeRemoval',
        src: 'takeSnapshot',
        input: ({ context }) => snapshotBeforeMemberChange(context),
        onDone: {
          target: 'recheckingMember',
          actions: withOutput('send snapshot.taken'),
        },
        onError: {
          target: 'recheckingMember',
          actions: withError('send snapshot.failed'),
          meta: { rule: 'S19' },
        },
      },
      after: { securingDeadline: { target: 'recheckingMember', meta: { rule: 'S19' } } },
    },
    recheckingMember: {
      description: 'Checks that the evidence still holds after the snapshot.',
      always: [
        { guard: 'removalIsDue', target: 'removingMember', meta: { rule: 'S11' } },
        { target: 'watching' },
      ],
    },
    removingMember: {
      description: 'Takes the lock, checks the evidence again, and removes the member.',
      invoke: {
        id: 'remove',
        src: 'changeMembership',
        input: ({ context }) => removalRequest(context),
        onDone: [
          {
            guard: withOutput('changeIsCapped'),
            target: 'rateLimited',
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
    transferringLeadership: {
      description: 'Transfers leadership, because this node’s member is about to be removed.',
      invoke: {
        id: 'handOverBeforeLeaving',
        src: 'handOverLeadership',
        input: ({ context: { identity } }) => ({
          passedBy: (identity.leaving ?? []).map(({ id }) => id),
          ...because(
            'S25',
            'transferring leadership before this member is removed avoids an election',
          ),
        }),
        onDone: { target: 'cooldown' },
        onError: {
          target: 'cooldown',
          actions: withError('send error.reported'),
        },
      },
    },
    recordingSize: {
      description: 'Records that the cluster has reached its desired size.',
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
    recordingSettings: {
      description: 'Records that every member runs with the requested settings.',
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
      description: 'Lets the last change take effect before the next one (S14).',
      after: { membershipCooldown: { target: 'watching' } },
    },
    rateLimited: {
      description: 'The hourly cap on removals is reached. An operator should investigate (S14).',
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
