import { withError, withOutput } from '../runtime/params.ts';
import { catchUpRequest, snapshotDuringOperation } from './lifetime.ts';
import { backupSetup } from './setup.ts';

/**
 * etcd keeps serving while its node decides, restores or stops. The other nodes may be doing the
 * same, so this node cannot rely on them. Several nodes may write one change log at the same time.
 */
export const duringOperation = backupSetup.createStateConfig({
  description: 'Keeps backing up an etcd that serves while its node restores or stops (S30).',
  initial: 'waiting',
  on: { 'chart.started': 'active', 'etcd.stopping': 'inactive' },
  always: { guard: 'etcdNeedsNoBackup', target: 'inactive' },
  states: {
    waiting: {
      description: 'Waits for the backup delay, or without a change log for the snapshot interval.',
      after: {
        nextBackup: [
          { guard: 'changeLogIsEnabled', target: 'uploadingChanges', meta: { rule: 'S30' } },
          { target: 'takingSnapshot', meta: { rule: 'S30' } },
        ],
      },
    },
    uploadingChanges: {
      description: 'Reads the latest changes from etcd, and uploads them.',
      invoke: {
        id: 'uploadChanges',
        src: 'storeChanges',
        input: ({ context }) => catchUpRequest(context),
        onDone: [
          { guard: withOutput('noLogWasContinued'), target: 'takingSnapshot' },
          { target: 'waiting', actions: withOutput('recordStoredChanges') },
        ],
        onError: {
          target: 'waiting',
          actions: withError('recordChangesError'),
          meta: { rule: 'S19' },
        },
      },
    },
    takingSnapshot: {
      description: 'Takes a snapshot, because there is no change log to continue.',
      invoke: {
        id: 'takeSnapshotMeanwhile',
        src: 'takeSnapshot',
        input: ({ context }) => snapshotDuringOperation(context),
        onDone: { target: 'waiting', actions: withOutput('recordSnapshot') },
        onError: {
          target: 'retrying',
          actions: withError('recordSnapshotError'),
          meta: { rule: 'S19' },
        },
      },
    },
    retrying: {
      description: 'The snapshot failed. Retries after a pause.',
      tags: ['danger'],
      after: { snapshotRetry: { target: 'waiting', meta: { rule: 'S19' } } },
    },
  },
});
