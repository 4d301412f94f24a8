import { followRequest, storeChangesRequest } from '../node/change-requests.ts';
import { faultOf, nodeSetup, onObserverBroken } from '../runtime/chart-setup.ts';

/**
 * The region that brings the changes since a full snapshot into the store, as they happen, on the
 * node that takes the snapshots. Trouble with them stays in this region (S19).
 */
export const changes = nodeSetup.createStateConfig({
  description: 'Stores the changes since the last full snapshot as they happen (S19).',
  initial: 'idle',
  states: {
    idle: {
      description: 'Another node does it, it is not wanted, or a full snapshot comes first.',
      entry: 'forgetFollowed',
      always: { guard: 'changesAreToFollow', target: 'following' },
    },
    following: {
      description: 'Watches all keys from the full snapshot on, or from where the store ends.',
      invoke: {
        id: 'followChanges',
        src: 'followChanges',
        input: ({ context }) => followRequest(context),
        onError: onObserverBroken,
      },
      on: {
        'changes.followed': {
          actions: { type: 'takeFollowed', params: ({ event }) => event.changes },
        },
      },
      always: { guard: 'changesAreToRest', target: 'idle' },
      initial: 'waiting',
      states: {
        waiting: {
          description: 'Until changes lie ready: after --backup-delay, or when they are many.',
          always: { guard: 'changesWait', target: 'storing', meta: { rule: 'S6' } },
        },
        storing: {
          description: 'Brings what lies ready into the store; etcd is followed meanwhile.',
          invoke: {
            id: 'storeChanges',
            src: 'storeChanges',
            input: ({ context }) => storeChangesRequest(context),
            onDone: {
              target: 'waiting',
              actions: { type: 'takeStoredChanges', params: ({ event }) => event.output },
            },
            onError: {
              target: 'failing',
              actions: { type: 'takeChangesFault', params: ({ event }) => faultOf(event.error) },
              meta: { rule: 'S19' },
            },
          },
        },
        failing: {
          description: 'The store takes nothing: what lies ready waits on the disk.',
          tags: ['danger'],
          after: { changesRetry: { target: 'storing', meta: { rule: 'S19' } } },
        },
      },
    },
  },
});
