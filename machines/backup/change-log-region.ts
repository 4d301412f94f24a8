import { onObserverBroken, withError, withField, withOutput } from '../runtime/params.ts';
import { backupSetup } from './setup.ts';
import { followRequest, storeChangesRequest } from './storing-changes.ts';

/**
 * The region that brings the changes since a full snapshot into the store, as they happen, on the
 * node that takes the snapshots. Trouble with them stays in this region (S19).
 */
export const changeLogRegion = backupSetup.createStateConfig({
  description: 'Stores the changes since the last full snapshot as they happen (S19).',
  initial: 'idle',
  states: {
    idle: {
      description: 'Another node does it, it is not wanted, or a full snapshot comes first.',
      entry: 'forgetFollowed',
      always: { guard: 'changeLogIsDue', target: 'following' },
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
          actions: withField('recordFollowedChanges', 'changes'),
        },
      },
      always: { guard: 'changeLogMustStop', target: 'idle' },
      initial: 'waiting',
      states: {
        waiting: {
          description: 'Until changes lie ready: after --backup-delay, or when they are many.',
          always: { guard: 'changesAreReady', target: 'storing', meta: { rule: 'S6' } },
        },
        storing: {
          description: 'Brings what lies ready into the store; etcd is followed meanwhile.',
          invoke: {
            id: 'storeChanges',
            src: 'storeChanges',
            input: ({ context }) => storeChangesRequest(context),
            onDone: {
              target: 'waiting',
              actions: withOutput('recordStoredChanges'),
            },
            onError: {
              target: 'failing',
              actions: withError('recordChangesError'),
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
