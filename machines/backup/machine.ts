import { type Chart, supervised } from '../runtime/chart-setup.ts';
import { withData } from '../runtime/params.ts';
import { aliveRegion } from './alive-region.ts';
import { changeLogRegion } from './change-log-region.ts';
import { backupContext } from './context.ts';
import { duringOperation } from './during-operation.ts';
import { restoreTestsRegion } from './restore-tests-region.ts';
import { backupSetup } from './setup.ts';
import { snapshotsRegion } from './snapshots-region.ts';
import { writerRegion } from './writer-region.ts';

const active = backupSetup.createStateConfig({
  description: 'Backs up the cluster, if this node is responsible for that.',
  type: 'parallel',
  states: {
    snapshots: snapshotsRegion,
    restoreTests: restoreTestsRegion,
    changeLog: changeLogRegion,
    aliveRecords: aliveRegion,
    writer: writerRegion,
  },
});

const frame = supervised(active);

/** etcd can keep running after the member chart has stopped, so the backup continues too (S30). */
const whileEtcdRuns = {
  guard: 'etcdNeedsBackup',
  target: 'duringOperation',
  meta: { rule: 'S30' },
} as const;

export const backup: Chart = {
  context: backupContext,
  machine: backupSetup.createMachine({
    id: 'backup',
    description: 'Takes snapshots, uploads changes and runs restore tests (S19).',
    ...frame,
    states: {
      inactive: {
        ...frame.states.inactive,
        on: { ...frame.states.inactive.on, 'node.prepared': whileEtcdRuns },
      },
      active: { ...active, on: { 'chart.stopped': [whileEtcdRuns, { target: 'inactive' }] } },
      duringOperation,
    },
    // Other charts take a snapshot before a risky step, and upload the last changes on shutdown.
    on: {
      'snapshot.taken': { actions: withData('recordSnapshot') },
      'snapshot.failed': { actions: withData('recordSnapshotError') },
      'changes.stored': { actions: withData('recordStoredChanges') },
      'changes.failed': { actions: withData('recordChangesError') },
      'restore.installed': { actions: 'forgetSnapshots' },
      'lineage.started': { actions: 'forgetSnapshots', meta: { rule: 'S26' } },
    },
  }),
};
