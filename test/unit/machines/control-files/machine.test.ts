import { describe, expect, test } from 'vitest';
import type { StoreReading } from '../../../../machines/backup/snapshot-facts.ts';
import type {
  ControlCommand,
  ControlFiles,
} from '../../../../machines/control-files/control-files.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { controlWarning } from '../../../../src/cluster/control-files/control-log-events.ts';
import { identity, member, peer, settings, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, settledVoter } from '../../../support/chart-run.ts';

const members = [member('a'), member('b'), member('c')];
const store = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
const withControlStore = settings('a', { snapshots: { ...store, controlStore: true } });
const spec = { memberCount: 3, etcdVersion: '3.6.14' };

/** A settled voter that is the leader, with both peers running. */
function leader(own = withControlStore): ChartRun {
  const peers = ['b', 'c'].map((name) =>
    peer(name, { status: 'running', data: 'readable', clusterId: 'c1', lineage: 'l1' }),
  );
  return settledVoter(own)
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(observed(1_000, { members, statuses: statuses('a', 'b', 'c') }));
}

function read(files: Partial<ControlFiles> = {}): NodeEvent {
  const all = { spec, isMarkedCreated: true, commands: [], problems: [], ...files };
  const reading = { files: all, agreed: { spec }, ordered: spec };
  return { type: 'control.read', atMs: 0, reading };
}

test('the managing node reads the control files only if the feature is enabled', () => {
  expect(leader().running).toContain('observeControl');
  expect(leader(settings('a', { snapshots: store })).running).not.toContain('observeControl');
  const idle = leader().send(observed(2_000, { members, statuses: {} }));
  expect(idle.send(read()).running).not.toContain('followControl');
});

test('a change in the control files becomes a request, and the files are then read again', () => {
  const run = leader().send(read({ spec: { ...spec, memberCount: 5 } }));
  expect(run.input('followControl')).toMatchObject({
    lineage: 'l1',
    step: { kind: 'order', wanted: { memberCount: 5 } },
  });
  run.done('followControl', null);
  expect(run.running).toContain('observeControl');
  expect(run.send(read()).running).not.toContain('followControl');
});

test('reports a failed step and retries it', () => {
  const run = leader()
    .send(read({ spec: null }))
    .fails('followControl');
  expect(controlWarning(run.context)).toContain('followControl failed');
  expect(run.elapse('controlRetry').running).toContain('observeControl');
});

test('runs a restore after deleting its command file, if it is still allowed', () => {
  const command = {
    key: 'control/1/_command.json',
    backup: 's1',
    timestamp: '1',
    clusterSpec: null,
    lineage: 'l1',
  };
  const run = leader().send(read({ commands: [command] }));
  expect(run.state).toContain('controlStore.following');
  run.done('followControl', null);
  expect(run.state).toContain('restoringFromSnapshot');
  expect(run.context.order).toEqual({ kind: 'goBack', snapshotId: 's1', lineage: 'l1' });

  const alone = leader().send(read({ commands: [command] }));
  alone.send({ type: 'gossip.changed', atMs: 2_000, peers: [] }).done('followControl', null);
  expect(alone.state).toContain('controlStore.watching');
});

describe('a cluster that lost all data', () => {
  const manual = { ...withControlStore, restorePolicy: 'manual' } as const;
  const command = (lineage: string | null = null) => ({
    key: 'control/2/_command.json',
    backup: 's1',
    timestamp: '2',
    clusterSpec: null,
    lineage,
  });
  const afterDataLoss = (lineage: string | null = null) =>
    new ChartRun(manual)
      .done('prepare', prepared({ store: 'unread', identity: identity('a', { lineage }) }))
      .send({ type: 'gossip.changed', atMs: 0, peers: [peer('b'), peer('c')] });
  const reading = (
    commands: readonly ControlCommand[],
    voters = ['a', 'b', 'c'],
    more: Partial<StoreReading> = {},
  ): NodeEvent => {
    const named = voters.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
    const origin = { requiredSize: 3, lineage: 'l1', voters: named };
    const found = { fact: 'snapshot', sentence: 's', origin, commands, ...more } as const;
    return { type: 'store.read', atMs: 0, reading: found };
  };

  test('is restored from the snapshot named by a command that arrives while it waits', () => {
    const run = afterDataLoss().send(reading([]));
    expect(run.state).toContain('awaitingOperator');
    run.send(reading([command()]));
    expect(run.state).toContain('restoringFromSnapshot');
    expect(run.context.order).toMatchObject({ kind: 'approve', snapshotId: 's1' });
  });

  test('ignores a command that was already in the backup store', () => {
    const run = afterDataLoss()
      .send(reading([command()]))
      .send(reading([command()]));
    expect(run.state).toContain('awaitingOperator');
  });

  test('ignores a command older than a snapshot, even if the command appears late', () => {
    const since = { newestTakenAt: '2026-11-21T10:00:00Z' };
    const run = afterDataLoss()
      .send(reading([]))
      .send(reading([command()], undefined, since));
    expect(run.state).toContain('awaitingOperator');
    const now = { ...command(), key: 'new', timestamp: `${Date.UTC(2026, 10, 22)}000000` };
    expect(run.send(reading([now], undefined, since)).state).toContain('restoringFromSnapshot');
  });

  test.each([
    ['l1', 'restoringFromSnapshot'],
    ['l2', 'awaitingOperator'],
  ])('and had lineage l1 accepts a command for %s only if the lineages match', (lineage, state) => {
    const run = afterDataLoss('l1').send(reading([]));
    run.send(reading([command('l1')], undefined, { commandsFor: lineage }));
    expect(run.state).toContain(state);
  });

  test('requires the command to name the lineage if an absent machine may have data (S2)', () => {
    const withAbsentVoter = ['a', 'b', 'x'];
    const run = afterDataLoss()
      .send(reading([], withAbsentVoter))
      .send(reading([command()], withAbsentVoter));
    expect(run.state).toContain('awaitingOperator');
    run.send(reading([], withAbsentVoter)).send(reading([command('l1')], withAbsentVoter));
    expect(run.state).toContain('restoringFromSnapshot');
  });
});
