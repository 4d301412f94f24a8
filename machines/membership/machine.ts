import { snapshotBeforeChange } from '../node/backup-requests.ts';
import { because, removalRequest } from '../node/requests.ts';
import { concludeSettingsRequest, concludeSizeRequest } from '../node/size-requests.ts';
import { faultOf, nodeSetup } from '../runtime/chart-setup.ts';

/**
 * The region for the steward's duty to remove members that are gone for good, learners that never
 * caught up, and those that are more than an operator wants.
 */
export const membership = nodeSetup.createStateConfig({
  description: 'Watches the other members, and removes one only by S10 to S14.',
  initial: 'watching',
  states: {
    watching: {
      description: 'No evidence against anyone, and nobody is to leave by an order.',
      always: [
        { guard: 'someoneIsSuspected', target: 'suspecting', meta: { rule: 'S11' } },
        { guard: 'ownLeaderIsToLeave', target: 'handingOver', meta: { rule: 'S25' } },
        { guard: 'memberIsToLeaveAndStoreIsThere', target: 'securing', meta: { rule: 'S25' } },
        { guard: 'memberIsToLeave', target: 'removing', meta: { rule: 'S25' } },
        { guard: 'sizeIsReached', target: 'concluding', meta: { rule: 'S25' } },
        { guard: 'settingsAreReached', target: 'concludingSettings', meta: { rule: 'S25' } },
      ],
    },
    suspecting: {
      description: 'Evidence against a member holds; any break in it starts the time anew.',
      always: [
        { guard: 'nobodyIsSuspected', target: 'watching' },
        { guard: 'removalIsDueAndStoreIsThere', target: 'securing', meta: { rule: 'S11' } },
        { guard: 'removalIsDue', target: 'removing', meta: { rule: 'S11' } },
        { guard: 'sizeIsReached', target: 'concluding', meta: { rule: 'S25' } },
      ],
    },
    securing: {
      description: 'A snapshot first; without one the removal goes on, for S19 says so.',
      always: { guard: 'nobodyIsToGo', target: 'watching' },
      invoke: {
        id: 'secureBeforeRemoval',
        src: 'takeSnapshot',
        input: ({ context }) => snapshotBeforeChange(context),
        onDone: {
          target: 'secured',
          actions: { type: 'takeSnapshotTaken', params: ({ event }) => event.output },
        },
        onError: {
          target: 'secured',
          actions: { type: 'takeSnapshotFault', params: ({ event }) => faultOf(event.error) },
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
            guard: { type: 'changeIsCapped', params: ({ event }) => event.output },
            target: 'capped',
            actions: { type: 'takeChange', params: ({ event }) => event.output },
            meta: { rule: 'S14' },
          },
          {
            target: 'cooldown',
            actions: { type: 'takeChange', params: ({ event }) => event.output },
            meta: { rule: 'S11' },
          },
        ],
        onError: {
          target: 'cooldown',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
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
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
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
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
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
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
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
