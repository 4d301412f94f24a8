import { withError, withField, withOutput } from '../runtime/params.ts';
import { backupSetup } from './setup.ts';
import { nextSnapshotRequest, pruneRequest } from './taking-snapshots.ts';

/** Snapshots are taken on one node, at first the leader's. Failures stay in this region (S19). */
export const snapshotsRegion = backupSetup.createStateConfig({
  description: 'Takes snapshots while this node is responsible for backups (S19).',
  initial: 'idle',
  states: {
    idle: {
      description: 'Another node takes the snapshots, or no backup store is configured.',
      entry: 'endSnapshots',
      always: [
        { guard: 'standsInForLeader', target: 'standingBy' },
        { guard: 'snapshotsAreOurs', target: 'waiting' },
      ],
    },
    standingBy: {
      description: 'The leader’s e2d is missing or failing. This node takes over after a delay.',
      always: { guard: 'noLongerStandsIn', target: 'idle' },
      after: { standInPause: { target: 'waiting', meta: { rule: 'S6' } } },
    },
    waiting: {
      description: 'Waits for the next snapshot. Without new writes, only checks the backup store.',
      entry: 'beginSnapshots',
      always: [
        { guard: 'snapshotsAreNotOurs', target: 'idle' },
        { guard: 'votersHaveChanged', target: 'taking', meta: { rule: 'S2' } },
        { guard: 'snapshotIsToBeReplaced', target: 'newSnapshotNeeded', meta: { rule: 'S6' } },
        {
          guard: 'ancestorsMayExpire',
          target: 'pruning',
          actions: 'beginPruningAncestors',
          meta: { rule: 'S6' },
        },
      ],
      on: {
        'changes.followed': {
          guard: withField('logIsSuperseded', 'changes'),
          target: 'waiting',
          reenter: true,
          meta: { rule: 'S6' },
        },
      },
      after: {
        snapshotPause: [
          { guard: 'snapshotIsDue', target: 'taking', meta: { rule: 'S6' } },
          { target: 'waiting', reenter: true },
        ],
      },
    },
    newSnapshotNeeded: {
      description: 'A broken change log or a failed restore test calls for a new snapshot.',
      always: [
        { guard: 'snapshotsAreNotOurs', target: 'idle' },
        { guard: 'votersHaveChanged', target: 'taking', meta: { rule: 'S2' } },
      ],
      after: { replacementPause: { target: 'taking', meta: { rule: 'S6' } } },
    },
    taking: {
      description: 'Uploads a snapshot and reads it back, even if the leader changes meanwhile.',
      on: {
        'changes.followed': {
          guard: withField('votersLogIsSuperseded', 'changes'),
          target: 'waiting',
          meta: { rule: 'S30' },
        },
      },
      invoke: {
        id: 'takeSnapshot',
        src: 'takeSnapshot',
        input: ({ context }) => nextSnapshotRequest(context),
        onDone: {
          target: 'checkingRetention',
          actions: withOutput('recordSnapshot'),
        },
        onError: {
          target: 'failing',
          actions: withError('recordSnapshotError'),
          meta: { rule: 'S19' },
        },
      },
    },
    checkingRetention: {
      description: 'Checks whether retention is due.',
      always: [
        { guard: 'pruningIsDue', target: 'pruning', meta: { rule: 'S6' } },
        { target: 'waiting' },
      ],
    },
    pruning: {
      description: 'Prunes old snapshots according to the retention rules.',
      invoke: {
        id: 'thinStore',
        src: 'thinStore',
        input: ({ context }) => pruneRequest(context),
        onDone: [
          {
            guard: 'storeIsFull',
            target: 'taking',
            actions: withOutput('recordPruning'),
            meta: { rule: 'S6' },
          },
          {
            target: 'waiting',
            actions: withOutput('recordPruning'),
          },
        ],
        onError: {
          target: 'waiting',
          actions: withError('recordSnapshotError'),
          meta: { rule: 'S19' },
        },
      },
    },
    failing: {
      description: 'The backup store or etcd returned an error. Retries after a pause.',
      tags: ['danger'],
      always: { guard: 'snapshotsAreNotOurs', target: 'idle' },
      after: {
        snapshotRetry: [
          { guard: 'storeIsFull', target: 'pruning', meta: { rule: 'S6' } },
          { target: 'taking', meta: { rule: 'S19' } },
        ],
      },
    },
  },
});
