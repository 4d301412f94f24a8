import type { Peer } from '../../machines/facts.ts';
import type { NodeEvent } from '../../machines/node/events.ts';
import type { CleanShutdown, ShutdownCheck } from '../../machines/shutdown/facts.ts';
import { finished } from './backup-walks.ts';
import { identity, peer, settings } from './builders.ts';
import { ChartRun, completeIdentityWrites, prepared, probed, settledVoter } from './chart-run.ts';

const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };

export const cleanShutdown: CleanShutdown = { lineage: 'l1', number: 4, revision: 90 };
export const takenOverCheck: ShutdownCheck = {
  kind: 'taken',
  lineage: 'l1',
  nodes: [{ nodeId: 'x', name: 'x', peerUrl: 'http://x:2380' }],
};

export function shutdownChecked(check: ShutdownCheck): NodeEvent {
  return { type: 'shutdown.checked', atMs: 0, check };
}

/** The backup store has a snapshot of one member on instance i-1, and perhaps a shutdown record. */
export function storeRead(shutdown: CleanShutdown | null, raftIndex = 100): NodeEvent {
  const voters = [{ id: 'm1', name: 'old', peerUrls: ['http://old:2380'], machine: 'i-1' }];
  const origin = { requiredSize: 3, lineage: 'l1', raftIndex, voters };
  const reading = { sentence: 's', origin: { ...origin, ...(shutdown && { shutdown }) } };
  return { type: 'store.read', atMs: 0, reading: { fact: 'snapshot', ...reading } };
}

/** The first of three new machines. */
export function newMachine(presumeLostAfterMs: number | null = null): ChartRun {
  return new ChartRun(settings('a', { snapshots: { ...snapshots, presumeLostAfterMs } }))
    .done('prepare', prepared({ store: 'unread' }))
    .send({ type: 'gossip.changed', atMs: 0, peers: [peer('b'), peer('c')] });
}

/** An old member that has its data, and has not reached the backup store yet. */
export function returningMember(): ChartRun {
  return new ChartRun(settings('a', { snapshots })).done(
    'prepare',
    prepared({
      identity: identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' }),
      data: { kind: 'readable', member: null },
      shutdownCheck: { kind: 'pending' },
    }),
  );
}

/** A member whose etcd has just exited after SIGTERM, next to one peer. */
export function stoppedMember(other: Partial<Peer> = { claimsShutdown: true }): ChartRun {
  const peers = [peer('b', { clusterId: 'c1', lineage: 'l1', data: 'readable', ...other })];
  return settledVoter(settings('a', { snapshots }))
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send({ type: 'operator.stop.requested' })
    .fails('takeLastSnapshot')
    .done('handOverLeadership', { moved: false })
    .done('stopEtcd', null);
}

/** A single node with a backup store that gets SIGTERM just after its first launch of etcd. */
export function stoppedFounder(): ChartRun {
  const run = new ChartRun(settings('a', { requiredSize: 1, snapshots }));
  run.done('prepare', prepared({ identity: identity('a', { requiredSize: 1 }), store: 'empty' }));
  return completeIdentityWrites(run)
    .done('launchEtcd', { pid: 7 })
    .send({ type: 'operator.stop.requested' });
}

const recordId = 'ensureClusterRecordAtStop';
const registering = () => stoppedFounder().send(probed());
const recorded = () =>
  registering().done('recordCluster', { lineage: 'l1', requiredSize: 1 }, recordId);
const waitingMachine = (presumeLostAfterMs?: number) =>
  newMachine(presumeLostAfterMs).send(storeRead(cleanShutdown));
const finishing = () => stoppedMember().done('reportStop', { isDown: true });
const lastMember = () => finishing().done('finishBackup', finished);

/** The paths through the chart that S29 adds, each with its final state. */
export const shutdownScenarios: Readonly<Record<string, readonly [() => ChartRun, RegExp]>> = {
  'new machines restore after the silence': [
    () => waitingMachine().done('awaitSilence', null),
    /restoring/,
  ],
  'a cloud ends the wait early': [
    () => waitingMachine().done('awaitMachinesGone', null),
    /restoring/,
  ],
  'a failing cloud does not end it': [
    () => waitingMachine().fails('awaitMachinesGone'),
    /awaitingSilence/,
  ],
  'a shorter configured wait ends it': [
    () => waitingMachine(1_000).elapse('presumeLost'),
    /restoring/,
  ],
  'a record that becomes void ends it': [() => waitingMachine().send(storeRead(null)), /presuming/],
  'a newer snapshot starts it again': [
    () => waitingMachine().send(storeRead(cleanShutdown, 101)),
    /awaitingSilence/,
  ],
  'a record that appears late starts it': [
    () => newMachine().send(storeRead(null)).send(storeRead(cleanShutdown)),
    /awaitingSilence/,
  ],
  'a broken wait ends e2d': [() => waitingMachine().fails('awaitSilence'), /^failed/],
  'a returning member starts after its claim': [
    () => returningMember().send(shutdownChecked({ kind: 'clear' })),
    /running/,
  ],
  'a member that started without the backup store stops when it finds a takeover': [
    () =>
      returningMember()
        .send(shutdownChecked({ kind: 'unreachable' }))
        .done('launchEtcd', { pid: 7 })
        .send(shutdownChecked(takenOverCheck)),
    /yielding/,
  ],
  'a node of a new cluster registers and takes a snapshot before it stops': [
    () => recorded().writes('saveIdentityAtStop'),
    /backingUp/,
  ],
  'it waits for quorum': [
    () =>
      stoppedFounder().send(probed({ linearizable: { code: 'timeout', message: 'no answer' } })),
    /awaitingQuorum/,
  ],
  'it retries the cluster record': [
    () => registering().fails(recordId).elapse('registrationRetry'),
    /awaitingQuorum/,
  ],
  'it stops without quorum at the deadline': [
    () => stoppedFounder().elapse('registrationDeadline'),
    /handingOver/,
  ],
  'it stops if it cannot probe etcd': [
    () => stoppedFounder().fails('observeEtcdAtStop'),
    /handingOver/,
  ],
  'it stops if it cannot save its identity': [
    () => recorded().fails('saveIdentityAtStop'),
    /handingOver/,
  ],
  'a member that stops before its first probe still finishes the backup': [
    () =>
      returningMember()
        .send(shutdownChecked({ kind: 'clear' }))
        .done('launchEtcd', { pid: 7 })
        .send({ type: 'operator.stop.requested' })
        .done('handOverLeadership', { moved: false })
        .done('stopEtcd', null),
    /finishingBackup/,
  ],
  'a member exits while others serve': [
    () => stoppedMember().done('reportStop', { isDown: false }).done('finishBackup', finished),
    /leavingGossip/,
  ],
  'a failed report does not block the exit': [
    () => stoppedMember().fails('reportStop').done('finishBackup', finished),
    /leaving/,
  ],
  'a slow report does not': [
    () => stoppedMember().elapse('stopReportDeadline').done('finishBackup', finished),
    /leaving/,
  ],
  'a failed upload of the last writes does not': [
    () => finishing().fails('finishBackup'),
    /leaving/,
  ],
  'a slow one does not': [() => finishing().elapse('finishBackupDeadline'), /leaving/],
  'a member that cannot report its stop still finishes the backup': [
    () => stoppedMember({}),
    /finishingBackup/,
  ],
  'the last member exits after the record': [
    () => lastMember().done('recordShutdown', { revision: 90 }),
    /leaving/,
  ],
  'a failed record does not block the exit': [
    () => lastMember().fails('recordShutdown'),
    /leaving/,
  ],
  'a slow record does not': [() => lastMember().elapse('shutdownRecordDeadline'), /leaving/],
};
