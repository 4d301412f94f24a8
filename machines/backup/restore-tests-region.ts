import { withError, withOutput } from '../runtime/params.ts';
import { restoreTestRequest, restoreTestsRequest } from './restore-tests.ts';
import { backupSetup } from './setup.ts';

/** A snapshot counts once it was restored: into a scratch etcd that nobody reaches. */
export const restoreTestsRegion = backupSetup.createStateConfig({
  description: 'Restores a snapshot into a scratch etcd now and then, and compares (S19).',
  initial: 'idle',
  states: {
    idle: {
      description: 'Another node does it, or nothing is to be proven.',
      always: { guard: 'restoreTestsAreOurs', target: 'waiting' },
    },
    waiting: {
      description: 'Until the age of the latest proof is looked at again.',
      after: {
        proofPause: [{ guard: 'restoreTestsAreOurs', target: 'looking' }, { target: 'idle' }],
      },
    },
    looking: {
      description: 'Reads which snapshots were proven, and when.',
      invoke: {
        id: 'readProofs',
        src: 'readProofs',
        input: ({ context }) => restoreTestsRequest(context),
        onDone: {
          target: 'looked',
          actions: withOutput('recordRestoreTests'),
        },
        onError: {
          target: 'waiting',
          actions: withError('recordRestoreTestError'),
          meta: { rule: 'S19' },
        },
      },
    },
    looked: {
      description: 'Is the latest proof too old?',
      always: [{ guard: 'restoreTestIsDue', target: 'proving' }, { target: 'waiting' }],
    },
    proving: {
      description: 'Restores the newest snapshot, compares it with what etcd said, and times it.',
      invoke: {
        id: 'proveSnapshot',
        src: 'proveSnapshot',
        input: ({ context }) => restoreTestRequest(context),
        onDone: {
          target: 'waiting',
          actions: withOutput('recordRestoreTest'),
        },
        onError: {
          target: 'waiting',
          actions: withError('recordRestoreTestError'),
          meta: { rule: 'S19' },
        },
      },
    },
  },
});
