import {
  nextSnapshotRequest,
  proofRequest,
  proofsRequest,
  pruneRequest,
} from '../node/backup-requests.ts';
import { faultOf, nodeSetup } from '../runtime/chart-setup.ts';

/**
 * The region that takes snapshots of the cluster, on the node beside the leader. Trouble with them
 * stays in this region (S19).
 */
export const backup = nodeSetup.createStateConfig({
  description:
    'Takes snapshots while this node tends the cluster; trouble with the store stays here (S19).',
  initial: 'idle',
  states: {
    idle: {
      description: 'Another node does it, or there is no store.',
      always: [
        { guard: 'snapshotsAreDeputed', target: 'standingBy' },
        { guard: 'snapshotsAreOurs', target: 'resting' },
      ],
    },
    standingBy: {
      description:
        'The e2d beside the leader is missing, or fails: after a while this one stands in for it.',
      always: { guard: 'snapshotsAreNotDeputed', target: 'idle' },
      after: { standInPause: { target: 'resting', meta: { rule: 'S6' } } },
    },
    resting: {
      description:
        'Until the next snapshot is due; while the revision rests, only the store is looked at, now and then.',
      always: [
        { guard: 'snapshotsAreNotOurs', target: 'idle' },
        { guard: 'electorateHasChanged', target: 'taking', meta: { rule: 'S2' } },
        { guard: 'snapshotIsToBeReplaced', target: 'replacing', meta: { rule: 'S6' } },
      ],
      on: {
        'changes.followed': {
          guard: { type: 'logIsSuperseded', params: ({ event }) => event.changes },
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
        { guard: 'electorateHasChanged', target: 'taking', meta: { rule: 'S2' } },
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
          actions: { type: 'takeSnapshotTaken', params: ({ event }) => event.output },
        },
        onError: {
          target: 'failing',
          actions: { type: 'takeSnapshotFault', params: ({ event }) => faultOf(event.error) },
          meta: { rule: 'S19' },
        },
      },
    },
    taken: {
      description: 'Is it time to let old ones go?',
      always: [
        { guard: 'thinningIsDue', target: 'thinning', meta: { rule: 'S6' } },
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
            actions: { type: 'takePruned', params: ({ event }) => event.output },
            meta: { rule: 'S6' },
          },
          {
            target: 'resting',
            actions: { type: 'takePruned', params: ({ event }) => event.output },
          },
        ],
        onError: {
          target: 'resting',
          actions: { type: 'takeSnapshotFault', params: ({ event }) => faultOf(event.error) },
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

/** A snapshot counts once it was restored: into a scratch etcd that nobody reaches. */
export const proof = nodeSetup.createStateConfig({
  description: 'Restores a snapshot into a scratch etcd now and then, and compares (S19).',
  initial: 'idle',
  states: {
    idle: {
      description: 'Another node does it, or nothing is to be proven.',
      always: { guard: 'proofsAreOurs', target: 'waiting' },
    },
    waiting: {
      description: 'Until the age of the latest proof is looked at again.',
      after: { proofPause: [{ guard: 'proofsAreOurs', target: 'looking' }, { target: 'idle' }] },
    },
    looking: {
      description: 'Reads which snapshots were proven, and when.',
      invoke: {
        id: 'readProofs',
        src: 'readProofs',
        input: ({ context }) => proofsRequest(context),
        onDone: {
          target: 'looked',
          actions: { type: 'takeProofs', params: ({ event }) => event.output },
        },
        onError: {
          target: 'waiting',
          actions: { type: 'takeProofFault', params: ({ event }) => faultOf(event.error) },
          meta: { rule: 'S19' },
        },
      },
    },
    looked: {
      description: 'Is the latest proof too old?',
      always: [{ guard: 'proofIsDue', target: 'proving' }, { target: 'waiting' }],
    },
    proving: {
      description: 'Restores the newest snapshot, compares it with what etcd said, and times it.',
      invoke: {
        id: 'proveSnapshot',
        src: 'proveSnapshot',
        input: ({ context }) => proofRequest(context),
        onDone: {
          target: 'waiting',
          actions: { type: 'takeProof', params: ({ event }) => event.output },
        },
        onError: {
          target: 'waiting',
          actions: { type: 'takeProofFault', params: ({ event }) => faultOf(event.error) },
          meta: { rule: 'S19' },
        },
      },
    },
  },
});
