import { expect, test } from 'vitest';
import { aliveRecordIsDue } from '../../../../machines/backup/recording-alive.ts';
import { aliveProbe, seesCopy } from '../../../support/backup-walks.ts';
import { plan } from '../../../support/bound-to-go-back.ts';
import { peer } from '../../../support/builders.ts';

test('S33: a cluster with quorum records that it is alive, once for each read of the store', () => {
  const run = seesCopy().elapse('aliveConfirmation');
  expect(run.input('recordAlive')).toMatchObject({
    records: [{ lineage: 'l1', other: 'l2', number: 1 }],
    clusterId: 'c1',
    reason: { rule: 'S33' },
  });
  const state = () => run.snapshot.charts.backup.value.active.aliveRecords;
  run.fails('recordAlive').send(aliveProbe(1));
  expect(state()).toBe('idle');
  run.send(aliveProbe(2));
  expect(state()).toBe('confirming');
});

const successor = peer('z', {
  status: 'running',
  clusterId: 'c2',
  lineage: 'l2',
  parentLineage: 'l1',
});

test.each([
  ['has no quorum', (c) => ({ probe: { ...c.probe, linearizable: { code: 'deadline' } } })],
  ['has another lineage by now', (c) => ({ identity: { ...c.identity, lineage: 'l2' } })],
  [
    'has yet to claim its shutdown record (S29)',
    () => ({ shutdownCheck: { kind: 'unreachable' } }),
  ],
  [
    'has agreed to a rollback (S35)',
    (c) => ({ identity: { ...c.identity, plan: { stage: 'acknowledged', plan } } }),
  ],
  ['may step down for a successor (S15)', () => ({ peers: [successor] })],
])('S33: a cluster records nothing if it %s', (_, change) => {
  const { context } = seesCopy().snapshot.charts.backup;
  expect(aliveRecordIsDue(context)).toBe(true);
  expect(aliveRecordIsDue({ ...context, ...change(context) })).toBe(false);
});

test('S33: a cluster that does not step down for its rival records that it is alive', () => {
  const { context } = seesCopy().snapshot.charts.backup;
  const identity = { ...context.identity, withstood: ['l2'] };
  expect(aliveRecordIsDue({ ...context, identity, peers: [successor] })).toBe(true);
});

test('S33: new machines that took over stop the records only of the lineage that they took', () => {
  const { context } = seesCopy().snapshot.charts.backup;
  const isDueAfterTakeoverOf = (lineage: string) =>
    aliveRecordIsDue({ ...context, shutdownCheck: { kind: 'taken', lineage, nodes: [] } });
  expect(['l1', 'l0'].map(isDueAfterTakeoverOf)).toEqual([false, true]);
});
