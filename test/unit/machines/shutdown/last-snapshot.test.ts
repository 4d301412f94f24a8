import { describe, expect, test } from 'vitest';
import type { StoredChanges } from '../../../../machines/backup/snapshot-facts.ts';
import { forgetSnapshots } from '../../../../machines/backup/taking-snapshots.ts';
import type { Peer } from '../../../../machines/facts.ts';
import type { NodeSettings } from '../../../../machines/node/settings.ts';
import { finalSnapshotLogEvents } from '../../../../src/cluster/backup/reports/final-snapshot-log-events.ts';
import { member, peer, settings, status, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, probed, settledVoter } from '../../../support/chart-run.ts';

const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
const taken = { kind: 'taken', id: 's1', revision: 900, storedBytes: 10, atMs: 5 } as const;
const stop = { type: 'operator.stop.requested' } as const;

interface Others {
  readonly members?: readonly string[];
  readonly healthy: readonly string[];
  readonly stopping?: readonly string[];
  readonly own?: Partial<NodeSettings>;
}

/** The node `a` in a cluster with the given other members. */
function nodeInCluster({
  members = ['a', 'b', 'c'],
  healthy,
  stopping = [],
  own,
}: Others): ChartRun {
  const others = members.filter((name) => name !== 'a');
  const peers = others.map(
    (name): Peer => peer(name, { status: stopping.includes(name) ? 'stopping' : 'running' }),
  );
  return settledVoter(settings('a', { snapshots, ...own }))
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(
      observed(0, {
        members: members.map((name) => member(name)),
        statuses: statuses(...healthy),
      }),
    );
}

const alone = () => nodeInCluster({ members: ['a'], healthy: ['a'] });

describe('a final snapshot is taken before the shutdown', () => {
  test.each<[string, Others]>([
    ['on the only voter', { members: ['a'], healthy: ['a'] }],
    ['on one of the two remaining voters of three', { healthy: ['a', 'b'] }],
    [
      'on one of three voters, while another is stopping',
      { healthy: ['a', 'b', 'c'], stopping: ['c'] },
    ],
  ])('%s', (_, others) => {
    const run = nodeInCluster(others).send(stop);
    expect(run.running).toEqual(['takeLastSnapshot']);
    expect(run.input('takeSnapshot', 'takeLastSnapshot')).toMatchObject({
      lineage: 'l1',
      endpoints: ['http://a:2379'],
    });
    run.done('takeSnapshot', taken, 'takeLastSnapshot');
    expect(run.running).toEqual(['handOverLeadership']);
    expect(run.context.backup.last).toEqual(taken);
  });

  test('even during another snapshot upload, which is cancelled', () => {
    const run = alone().elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    expect(run.send(stop).running).toEqual(['takeLastSnapshot']);
  });
});

describe('the shutdown does not wait for a snapshot', () => {
  test.each<[string, Others]>([
    ['if quorum remains', { healthy: ['a', 'b', 'c'] }],
    ['if there is no backup store', { healthy: ['a'], own: { snapshots: null } }],
  ])('%s', (_, others) => {
    expect(nodeInCluster(others).send(stop).running).toEqual(['handOverLeadership']);
  });

  test('if etcd keeps running', () => {
    const run = nodeInCluster({ healthy: ['a'], own: { keepEtcdOnExit: true } });
    expect(run.send(stop).running).toEqual(['leaveGossip']);
  });

  test('if quorum is already lost or this member is a learner', () => {
    const timeoutError = { code: 'deadline', message: 'no answer' };
    const without = nodeInCluster({ healthy: ['a'] }).send(probed({ linearizable: timeoutError }));
    expect(without.send(stop).running).toEqual(['handOverLeadership']);
    const learner = nodeInCluster({ healthy: ['b'] }).send(
      probed({ status: status('a', { learner: true }) }),
    );
    expect(learner.send(stop).running).toEqual(['handOverLeadership']);
  });
});

test.each<[string, (run: ChartRun) => ChartRun, string]>([
  ['a failure', (run) => run.fails('takeLastSnapshot'), 'handOverLeadership'],
  ['the time limit', (run) => run.elapse('lastSnapshotDeadline'), 'handOverLeadership'],
  ['a second signal', (run) => run.send({ type: 'operator.hurry.requested' }), 'killEtcd'],
])(
  'S19: %s aborts the final snapshot, and the log says which writes are not backed up',
  (_, abort, next) => {
    const run = alone().elapse('snapshotPause').done('takeSnapshot', taken);
    const logEventsOf = finalSnapshotLogEvents();
    const newEvents = () =>
      logEventsOf({ snapshot: run.snapshot, event: run.events.at(-1) ?? { type: '' } });
    expect(newEvents()).toEqual([]);
    run.send(stop);
    expect(newEvents()).toMatchObject([{ level: 'info', news: 'snapshot.last' }]);
    abort(run);
    expect(run.running).toEqual([next]);
    expect(newEvents()).toMatchObject([
      {
        level: 'warn',
        sentence: expect.stringContaining('Writes since the latest snapshot may exist only'),
      },
    ]);
    expect(newEvents()).toEqual([]);
  },
);

test('the log names the snapshot that was taken', () => {
  const logEventsOf = finalSnapshotLogEvents();
  const run = alone().send(stop);
  logEventsOf({ snapshot: run.snapshot, event: stop });
  run.done('takeSnapshot', taken, 'takeLastSnapshot');
  expect(logEventsOf({ snapshot: run.snapshot, event: run.events.at(-1) ?? stop })).toMatchObject([
    { level: 'info', sentence: expect.stringContaining('s1 (revision 900)') },
  ]);
});

test('the log names the revision of the last upload, never that of an earlier one', () => {
  const earlier = { snapshotId: 's0', revision: 381, atMs: 0 };
  const { snapshot } = alone();
  const context = { ...snapshot.context, changes: { failures: 0, stored: earlier } };
  const logged = (output: StoredChanges | null) =>
    finalSnapshotLogEvents()({
      snapshot: { ...snapshot, context, matches: () => false },
      event: { type: 'xstate.done.actor.storeLastChanges', output },
    });
  expect(logged({ ...earlier, revision: 1300 })).toMatchObject([
    { sentence: expect.stringContaining('has changes up to revision 1300') },
  ]);
  expect(logged(null)).toEqual([]);
});

test('S5: a restore forgets the uploads of the old lineage', () => {
  const changes = { failures: 0, stored: { snapshotId: 's0', revision: 381, atMs: 0 } };
  const update = forgetSnapshots({ ...alone().snapshot.context, changes });
  expect(update.changes).toEqual({ failures: 0 });
});
