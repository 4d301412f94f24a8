import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import type { StoredEvent } from '../../../../../machines/backup/change-log-segments.ts';
import { parentsOf } from '../../../../../src/cluster/usage/group-key.ts';
import { WriteCounter } from '../../../../../src/cluster/usage/over-time/write-counter.ts';
import { del } from '../../../cli/snapshot/stored-history.ts';
import { putOf } from '../../backup/change-log/segments/samples.ts';

const seen = { fromMs: 0, toMs: 0 };
const grouping = { prefix: '', kubernetesRoot: null };

test('forgets deleted keys beyond its limit, but neither live nor busy ones', () => {
  const counter = new WriteCounter(grouping, 10);
  const bucket = { writes: 0, writtenBytes: 0, growthBytes: 0 };
  const comeAndGo = (key: string) => [putOf(key, 'value'), del(key)];
  const events = [
    del('/old'),
    putOf('/live', 'value'),
    ...[1, 2, 3].flatMap(() => comeAndGo('/lock')),
    ...Array.from({ length: 1_000 }, (_, index) => comeAndGo(`/${index}/event`)).flat(),
    ...comeAndGo('/lock'),
  ];
  for (const event of events) counter.add(event, seen, bucket);
  counter.addEarlierSize('/old', 100, 'older');
  const { total, groups, busiestKeys, hasForgottenKeys } = counter.result();
  expect(total).toMatchObject({ writes: events.length, growthBytes: 10 - 104 });
  expect(total).toMatchObject(bucket);
  expect(hasForgottenKeys).toBe(true);
  expect(busiestKeys[0]).toMatchObject({ key: '/lock', writes: 8, growthBytes: 0 });
  expect(busiestKeys.at(-1)).toMatchObject({ key: '/live', writes: 1 });
  expect(busiestKeys.length).toBeLessThanOrEqual(11);
  expect(groups.length).toBeLessThanOrEqual(16);
});

test('limits the counts of existing keys too, and keeps the growth exact', () => {
  const counter = new WriteCounter(grouping, 10);
  const keys = Array.from({ length: 1_000 }, (_, index) => `/app/${index}`);
  const round = (eventsOf: (key: string) => StoredEvent[]) => {
    const bucket = { writes: 0, writtenBytes: 0, growthBytes: 0 };
    for (const event of keys.flatMap(eventsOf)) counter.add(event, seen, bucket);
    return bucket;
  };
  const first = round((key) => [del(key), putOf(key, '123')]);
  const second = round((key) => [putOf(key, '1234'), putOf('/app/999', '1234')]);
  for (const key of keys) counter.addEarlierSize(key, 1, 'older');
  const { groups, busiestKeys } = counter.result();
  expect([first.growthBytes, second.growthBytes]).toEqual([2_000, 1_000]);
  expect(groups).toMatchObject([{ name: '/app/', writes: 4_000, growthBytes: 3_000 }]);
  expect(busiestKeys[0]?.key).toBe('/app/999');
  expect(busiestKeys.length).toBeLessThanOrEqual(20);
  // A key that was forgotten counts only the second round.
  expect(new Set(busiestKeys.map(({ growthBytes }) => growthBytes))).toEqual(new Set([1, 3]));
});

test('does not keep the names of forgotten keys in memory', () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage: () => void = runInNewContext('gc');
  const heapBytes = () => {
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const counter = new WriteCounter(grouping, 10);
  const bucket = { writes: 0, writtenBytes: 0, growthBytes: 0 };
  const [count, nameBytes] = [500, 20_000];
  const nameOf = (index: number) => `/${index}`.padEnd(nameBytes, 'x');
  const bytesBefore = heapBytes();
  for (let index = 0; index < count; index += 1)
    counter.add(putOf(nameOf(index), '123', { version: 2 }), seen, bucket);
  expect(heapBytes() - bytesBefore).toBeLessThan((count * nameBytes) / 2);
  for (let index = 0; index < count; index += 1) counter.addEarlierSize(nameOf(index), 1, 'older');
  expect(counter.result().total.growthBytes).toBe(2 * count);
});

test('counts growth from the newest earlier version of a key, in each span', () => {
  const counter = new WriteCounter({ prefix: '', kubernetesRoot: '/registry' });
  const bucket = { writes: 0, writtenBytes: 0, growthBytes: 0 };
  const key = '/registry/pods/default/web';
  for (const version of [2, 9]) {
    counter.add(putOf(key, '12345', { version }), seen, bucket);
    counter.addEarlierSize('/other', 50, 'newer');
    expect(counter.lacksEarlierSizes).toBe(true);
    for (const valueBytes of [70, null, 2]) counter.addEarlierSize(key, valueBytes, 'newer');
    counter.addEarlierSize(key, 90, 'older');
    expect(counter.lacksEarlierSizes).toBe(false);
    counter.endSpan();
  }
  const { total, kinds, groups, busiestKeys } = counter.result();
  const all = [bucket, total, ...kinds, ...groups, ...busiestKeys];
  expect(all.map(({ growthBytes }) => growthBytes)).toEqual([6, 6, 6, 6, 6]);
});

test('finds the main writer among any number of names', () => {
  const counter = new WriteCounter(grouping);
  const bucket = { writes: 0, writtenBytes: 0, growthBytes: 0 };
  for (let index = 0; index < 400; index += 1) {
    const manager = index < 300 ? `job-${index}` : 'operator';
    const metadata = { managedFields: [{ manager, time: '1970-01-01T00:00:00Z' }] };
    counter.add(putOf('/a', JSON.stringify({ metadata })), seen, bucket);
  }
  const { likelyWriters } = counter.result().total;
  expect(likelyWriters[0]).toEqual({ name: 'operator', writes: 100 });
  expect(likelyWriters).toHaveLength(50);
});

test('totals a kind across namespaces, and splits an opened prefix', () => {
  const opened = new Set(parentsOf('/app/jobs/'));
  const counter = new WriteCounter({ prefix: '', kubernetesRoot: '/registry', opened });
  const bucket = { writes: 0, writtenBytes: 0, growthBytes: 0 };
  const metadata = { managedFields: [{ manager: 'scanner', time: '1970-01-01T00:00:00Z' }] };
  const reports = [1, 2, 3].map((team) => `/registry/example.com/reports/team-${team}/report`);
  const lease = '/registry/leases/kube-system/leader';
  for (const key of [...reports, lease, lease, '/app/jobs/1', '/app/'])
    counter.add(putOf(key, JSON.stringify({ metadata })), seen, bucket);
  const { kinds, groups } = counter.result();
  expect(kinds).toMatchObject([
    { name: 'reports.example.com', writes: 3, likelyWriters: [{ name: 'scanner', writes: 3 }] },
    { name: 'leases', writes: 2 },
  ]);
  expect(groups.map(({ name }) => name)).toContain('/app/jobs/');
});
