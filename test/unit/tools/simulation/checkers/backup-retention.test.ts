import { expect, test } from 'vitest';
import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { dataKey, metaKey, recordKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { BackupRetentionChecker } from '../../../../../src/tools/simulation/checkers/backup-retention.ts';
import { withHash } from '../../../../../src/tools/simulation/etcd/keyspace.ts';
import type { StoredBody } from '../../../../../src/tools/simulation/store/stored-snapshot.ts';
import { backedUpWorld } from './restored-world.ts';
import { storeOf, withStore } from './run-world.ts';

/** A newly started world, so all its snapshots are recent. */
async function checkedWorld({ keepAllMs = 10_000 } = {}) {
  const snapshots = withStore.snapshots && { ...withStore.snapshots, keepAllMs };
  const { run, events } = await backedUpWorld([], snapshots ? { snapshots } : {});
  const checker = new BackupRetentionChecker(() => run.world);
  const said = () => checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
  const entries = storeOf(run.world).entries.filter(isE2dEntry);
  const [newest, older] = entries;
  if (newest === undefined || older === undefined) throw new Error('too few snapshots were taken');
  return { run, events, checker, said, newest, older, store: storeOf(run.world) };
}

const created = (id: string, lineage: string) =>
  ({ kind: 'objectCreated', key: metaKey(id), lineage }) as const;
const removed = (id: string, lineage: string) =>
  ({ kind: 'objectRemoved', key: metaKey(id), lineage }) as const;

test('accepts every object that the cluster stored', async () => {
  const { checker, events, said } = await checkedWorld();
  expect(events.some(({ kind }) => kind === 'objectCreated')).toBe(true);
  for (const event of events) checker.happened(event);
  expect(said()).toEqual([]);
});

test('a snapshot that is visible before it is complete violates S6', async () => {
  const { checker, said } = await checkedWorld();
  checker.happened(created('nowhere', 'any'));
  expect(said()).toEqual(['S6 nowhere is listed but incomplete']);
});

test('a snapshot stored under another lineage than its cluster’s violates S6', async () => {
  const { checker, said, newest, store } = await checkedWorld();
  const { lineage } = newest.record;
  checker.happened(created(newest.id, lineage));
  expect(said()).toEqual([]);
  const body: StoredBody = { kind: 'record', record: { ...newest.record, lineage: 'theirs' } };
  store.put(recordKey(newest.id), body);
  checker.happened(created(newest.id, 'theirs'));
  expect(said()).toEqual([
    `S6 ${newest.id} was stored under lineage theirs, but its cluster has lineage ${lineage}`,
  ]);
});

test('a record that does not match the content violates S6', async () => {
  const { checker, said, newest, store } = await checkedWorld();
  const data = store.objects.get(dataKey(newest.id));
  if (data?.kind !== 'data') throw new Error('it has no data');
  const keyspace = withHash({ ...data.keyspace, revision: 1 });
  store.put(dataKey(newest.id), { ...data, keyspace });
  checker.happened(created(newest.id, newest.record.lineage));
  expect(said()).toEqual([`S6 the content of ${newest.id} does not match its record`]);
});

test('only a snapshot’s own lineage may prune it, and never the newest one', async () => {
  const { checker, said, newest, older } = await checkedWorld();
  const { lineage } = newest.record;
  checker.happened(removed(older.id, lineage));
  expect(said()).toEqual([]);
  checker.happened(removed(older.id, 'theirs'));
  checker.happened(removed(newest.id, lineage));
  expect(said()).toEqual([
    `S6 ${older.id} of lineage ${lineage} was pruned by lineage theirs`,
    `S6 ${newest.id}, the newest snapshot of ${lineage}, was pruned`,
  ]);
});

test('S21: one wrong clock must not prune a recent snapshot; two may, by a day', async () => {
  const { checker, said, newest, older, run } = await checkedWorld({ keepAllMs: 3_600_000 });
  const { lineage } = newest.record;
  const [one, other] = run.world.machines;
  if (one === undefined || other === undefined) throw new Error('too few machines');
  one.wallSkewMs = 86_400_000;
  checker.happened(removed(older.id, lineage));
  expect(said()).toEqual([expect.stringMatching(/^S21 .* was pruned \d+ s after it was taken$/)]);
  other.wallSkewMs = -86_400_000;
  checker.happened(removed(older.id, lineage));
  expect(said()).toHaveLength(1);
});

test('the newest restore-tested snapshot must be kept, however old it is', async () => {
  const { checker, said, older, store } = await checkedWorld();
  const { lineage } = older.record;
  store.put(`${older.id}/e2d.proof-20260101T000000Z.json`, {
    kind: 'proof',
    proof: {
      version: 1,
      provenAt: '2026-01-01T00:00:00Z',
      outcome: 'proven',
      sentence: 'It was restored.',
      keys: null,
      revision: null,
      rtoMs: 1,
      etcdVersion: '3.6.14',
    },
  });
  checker.happened(removed(older.id, lineage));
  expect(said()).toEqual([
    `S6 ${older.id}, the newest restore-tested snapshot of ${lineage}, was pruned`,
  ]);
});
