import { withError, withField, withOutput } from '../runtime/params.ts';
import { backupSetup } from './setup.ts';
import { nextSnapshotRequest, pruneRequest } from './taking-snapshots.ts';

/**
 * The region that takes snapshots of the cluster, on the node beside the leader. Trouble with them
 * stays in this region (S19).
 */
export const snapshotsRegion = backupSetup.createStateConfig({
  description:
    'Takes snapshots while this node tends the cluster; trouble with the store stays here (S19).',
  initial: 'idle',
  states: {
    idle: {
      description: 'Another node does it, or there is no store.',
      always: [
        { guard: 'standsInForLeader', target: 'standingBy' },
        { guard: 'snapshotsAreOurs', target: 'resting' },
      ],
    },
    standingBy: {
      description:
        'The e2d beside the leader is missing, or fails: after a while this one stands in for it.',
      always: { guard: 'noLongerStandsIn', target: 'idle' },
      after: { standInPause: { target: 'resting', meta: { rule: 'S6' } } },
    },
    resting: {
      description:
        'Until the next snapshot is due; while the revision rests, only the store is looked at, now and then.',
      always: [
        { guard: 'snapshotsAreNotOurs', target: 'idle' },
        { guard: 'votersHaveChanged', target: 'taking', meta: { rule: 'S2' } },
        { guard: 'snapshotIsToBeReplaced', target: 'replacing', meta: { rule: 'S6' } },
      ],
      on: {
        'changes.followed': {
          guard: withField('logIsSuperseded', 'changes'),
          target: 'resting',
          reenter: true,
          meta: { rule: 'S6' },
        },
      },
      after: {
        snapshotPause: [
          { guard: 'snapshotIsDue', target: 'taking', meta: { rule: 'S6' } },
          { target: 'resting', reenter: true },
        ],
      },
    },
    replacing: {
      description:
        'The change log has to restart, or a restore test failed. Waits only if that keeps happening.',
      always: [
        { guard: 'snapshotsAreNotOurs', target: 'idle' },
        { guard: 'votersHaveChanged', target: 'taking', meta: { rule: 'S2' } },
      ],
      after: { replacementPause: { target: 'taking', meta: { rule: 'S6' } } },
    },
    taking: {
      description:
        'Streams the database into the store, whoever leads meanwhile; it shows once it was read back.',
      invoke: {
        id: 'takeSnapshot',
        src: 'takeSnapshot',
        input: ({ context }) => nextSnapshotRequest(context),
        onDone: {
          target: 'taken',
          actions: withOutput('recordSnapshot'),
        },
        onError: {
          target: 'failing',
          actions: withError('recordSnapshotError'),
          meta: { rule: 'S19' },
        },
      },
    },
    taken: {
      description: 'Is it time to let old ones go?',
      always: [
        { guard: 'pruningIsDue', target: 'thinning', meta: { rule: 'S6' } },
        { target: 'resting' },
      ],
    },
    thinning: {
      description: 'Lets the lineage’s old snapshots go by the rules of retention.',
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
            target: 'resting',
            actions: withOutput('recordPruning'),
          },
        ],
        onError: {
          target: 'resting',
          actions: withError('recordSnapshotError'),
          meta: { rule: 'S19' },
        },
      },
    },
    failing: {
      description: 'The store, or etcd, did not do its part: it is asked again after a pause.',
      tags: ['danger'],
      always: { guard: 'snapshotsAreNotOurs', target: 'idle' },
      after: {
        snapshotRetry: [
          { guard: 'storeIsFull', target: 'thinning', meta: { rule: 'S6' } },
          { target: 'taking', meta: { rule: 'S19' } },
        ],
      },
    },
  },
});
