import type { NodeSettings } from '../../machines/node/settings.ts';
import { peersGossip } from './bound-to-go-back.ts';
import { identity, settings } from './builders.ts';
import { ChartRun, prepared, probed, settledVoter } from './chart-run.ts';

const withoutLog = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
const withLog = { ...withoutLog, backupDelayMs: 5_000, fullIntervalMs: 86_400_000 };
const taken = { kind: 'taken', id: 's9', revision: 90, storedBytes: 1, atMs: 0 } as const;
const stored = { snapshotId: 's1', revision: 95, atMs: 0 };
const stop = { type: 'operator.stop.requested' } as const;

export const finished = { revision: 99, possibleRevision: 99, storedRevision: 99 };

/** A probe after a read of the backup store that found the lineage `l2`. */
export function aliveProbe(readAtMs: number) {
  const records = [{ lineage: 'l1', other: 'l2', number: 1 }];
  return probed({ aliveRecordsDue: { records, readAtMs } });
}

export function seesCopy(): ChartRun {
  return settledVoter(settings('a', { snapshots: withoutLog })).send(aliveProbe(1));
}

/** A single member that was asked to roll back, and is choosing the snapshot. */
export function rollingBackAlone(snapshots: NodeSettings['snapshots'] = withLog): ChartRun {
  return settledVoter(settings('a', { snapshots, requiredSize: 1 }), { requiredSize: 1 })
    .send({
      type: 'operator.restore.requested',
      order: { kind: 'goBack', snapshotId: 's1', lineage: 'l1' },
    })
    .done('takeSnapshot', taken, 'secureBeforeRestore');
}

/** That member has launched its plan. Its etcd still runs. */
export function launchedRollback(): ChartRun {
  const choice = { id: 's1', sha256: 'f'.repeat(64), revision: 7 };
  const run = rollingBackAlone().done('chooseSnapshot', { choice, passedOver: [] });
  run.writes('pinRestore').done('stageSnapshot', { planId: run.input('stageSnapshot').plan.id });
  return run
    .done('takeSnapshot', taken, 'secureBeforeRestore')
    .writes('pinRestore')
    .writes('pinRestore');
}

export function stoppedForRollback(): ChartRun {
  return launchedRollback()
    .done('storeChanges', stored, 'uploadBeforeRollback')
    .done('stopEtcd', null, 'stopReplacedEtcd');
}

/** A member that got SIGTERM while two others keep serving. */
export function stoppingWithLog(changes: Partial<NodeSettings> = {}): ChartRun {
  return settledVoter(settings('a', { snapshots: withLog, ...changes }))
    .send(peersGossip({ readsChanges: true }, { readsChanges: true }))
    .send(stop);
}

const keepingEtcd = () => stoppingWithLog({ keepEtcdOnExit: true });
const stopping = () => stoppingWithLog().fails('takeLastSnapshot');
const uploading = () => rollingBackAlone().elapse('nextBackup');
const takingSnapshot = () => rollingBackAlone(withoutLog).elapse('nextBackup');

/** An e2d that has just started, and has found its etcd running. */
function adopting(): ChartRun {
  const run = new ChartRun(settings('a', { snapshots: withLog }));
  return run.done(
    'prepare',
    prepared({
      identity: identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' }),
      data: { kind: 'readable', member: null },
      adoptedPid: 7,
    }),
  );
}

/** The paths through the charts that S30 adds, each with an effect that runs at its end. */
export const backupWalks: Readonly<Record<string, readonly [() => ChartRun, string]>> = {
  'a rollback keeps uploading changes': [
    () => uploading().done('storeChanges', stored, 'uploadChanges').elapse('nextBackup'),
    'uploadChanges',
  ],
  'a failed upload during a rollback is retried': [
    () => uploading().fails('uploadChanges').elapse('nextBackup'),
    'uploadChanges',
  ],
  'a snapshot replaces a change log that cannot be continued': [
    () => uploading().done('storeChanges', null, 'uploadChanges'),
    'takeSnapshotMeanwhile',
  ],
  'a rollback without a change log keeps taking snapshots': [
    () =>
      takingSnapshot().done('takeSnapshot', taken, 'takeSnapshotMeanwhile').elapse('nextBackup'),
    'takeSnapshotMeanwhile',
  ],
  'a failed snapshot during a rollback is retried': [
    () =>
      takingSnapshot().fails('takeSnapshotMeanwhile').elapse('snapshotRetry').elapse('nextBackup'),
    'takeSnapshotMeanwhile',
  ],
  'the member takes over the backup of an adopted etcd': [adopting, 'observeEtcd'],
  'a rollback finishes the backup before it moves the data': [stoppedForRollback, 'finishBackup'],
  'it moves the data after that': [
    () => stoppedForRollback().done('finishBackup', finished),
    'installSnapshot',
  ],
  'failed uploads do not block a rollback': [
    () =>
      launchedRollback()
        .fails('uploadBeforeRollback')
        .done('stopEtcd', null, 'stopReplacedEtcd')
        .fails('finishBackup'),
    'installSnapshot',
  ],
  'slow uploads do not block a rollback': [
    () =>
      launchedRollback()
        .elapse('lastChangesDeadline')
        .done('stopEtcd', null, 'stopReplacedEtcd')
        .elapse('finishBackupDeadline'),
    'installSnapshot',
  ],
  'a node keeps uploading changes while it waits to leave': [
    () =>
      stoppingWithLog({ leavesOnExit: true })
        .fails('takeLastSnapshot')
        .done('storeChanges', stored, 'storeLastChanges')
        .fails('handOverLeadership')
        .elapse('nextBackup'),
    'uploadChanges',
  ],
  'a failed upload does not block a stop': [
    () => stopping().fails('storeLastChanges').fails('handOverLeadership'),
    'stopEtcd',
  ],
  'a slow upload does not block a stop': [
    () => stopping().elapse('lastChangesDeadline'),
    'handOverLeadership',
  ],
  'a node that keeps etcd running uploads the last changes': [
    () => keepingEtcd().done('storeChanges', stored, 'storeLastChanges'),
    'leaveGossip',
  ],
  'without a change log, it has nothing to upload': [
    () => stoppingWithLog({ keepEtcdOnExit: true, snapshots: withoutLog }),
    'leaveGossip',
  ],
  'it exits if that fails': [() => keepingEtcd().fails('storeLastChanges'), 'leaveGossip'],
  'it exits if that is slow': [() => keepingEtcd().elapse('lastChangesDeadline'), 'leaveGossip'],
};
