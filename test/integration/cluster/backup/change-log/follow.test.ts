import { cp, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { StoredRevision } from '../../../../../machines/backup/change-log-segments.ts';
import type { ObjectStore } from '../../../../../src/adapters/object-stores/object-store.ts';
import { E2dError } from '../../../../../src/base/errors/e2d-error.ts';
import { startDelayingProxy } from '../../../../support/delaying-proxy.ts';
import { waitUntilEtcdHealthy } from '../../../../support/etcd-launcher.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { expectChangesLeadTo } from './expect-changes.ts';
import { FollowedEtcd, type FollowingNode } from './followed.ts';
import { longTimeoutEndpoint } from './patient-endpoint.ts';

let directory: string;
let etcd: FollowedEtcd;

beforeAll(async () => {
  directory = temporaryDirectory('changes');
  etcd = await FollowedEtcd.start(directory);
});

afterAll(async () => {
  await etcd?.stop();
});

async function expectCompleteLog(): Promise<readonly StoredRevision[]> {
  const stored = await etcd.stored();
  expect(stored.map(({ revision }) => revision)).toEqual(stored.map((_, at) => at + 2));
  await expectChangesLeadTo(stored, etcd.client);
  return stored;
}

test('the change log is complete even if its writer stops in the middle of a segment', async () => {
  const first = await etcd.node();
  for (let at = 0; at < 20; at += 1) await etcd.put(`/a/${at % 7}`);
  const lease = etcd.client.lease(600);
  await lease.put('/leased').value('x');
  const stored = await expectCompleteLog();
  expect(stored.flatMap(({ leases }) => leases)).toEqual([
    { id: await lease.grant(), grantedSeconds: 600 },
  ]);
  await etcd.put('/b', 'written and not stored');
  first.stop();
  await etcd.put('/b', 'written while nobody looks');
  await etcd.node();
  const late = (await expectCompleteLog()).at(-1);
  expect(late?.seen.fromMs).toBeLessThan(late?.seen.toMs ?? 0);
});

test('the unpacked size of the change log is known to the node that takes over', async () => {
  const sizeOn = ({ updates }: FollowingNode) => updates.at(-1)?.unpackedBytes ?? 0;
  etcd.stopNodes();
  const first = await etcd.node();
  await etcd.put('/compressible', 'x'.repeat(300_000));
  await etcd.stored();
  expect(sizeOn(first)).toBeGreaterThan(400_000);
  first.stop();
  const second = await etcd.node();
  await waitUntil(async () => sizeOn(second) > 0, { what: 'the node follows', withinMs: 30_000 });
  expect(sizeOn(second)).toBeGreaterThan(4 * (second.updates.at(-1)?.storedBytes ?? Infinity));
});

test('two concurrent writers produce one consistent change log', async () => {
  const nodes = [await etcd.node({ delayMs: 30 }), await etcd.node({ delayMs: 70 })];
  for (let at = 0; at < 50; at += 1) await etcd.put(`/c/${at % 7}`);
  await expectCompleteLog();
  for (const node of nodes) node.stop();
  expect(nodes.flatMap(({ problems }) => problems)).toEqual([]);
});

/** Returns the tests' backup store with some methods replaced. */
function storeWith(calls: Partial<ObjectStore>): ObjectStore {
  return {
    place: 'troubled',
    list: (prefix, bounds) => etcd.objects.list(prefix, bounds),
    read: (key, bounds) => etcd.objects.read(key, bounds),
    create: (key, body, bounds) => etcd.objects.create(key, body, bounds),
    remove: (key, bounds) => etcd.objects.remove(key, bounds),
    replace: (key, text, bounds) => etcd.objects.replace(key, text, bounds),
    close: () => undefined,
    ...calls,
  };
}

test('a backup store that is away later receives all writes, in a few segments', async () => {
  let isAway = true;
  let wasCalled = false;
  const created: string[] = [];
  const objects = storeWith({
    create: async (key, body, bounds) => {
      if (!key.endsWith('.gz')) return etcd.objects.create(key, body, bounds);
      wasCalled = true;
      if (isAway) throw new E2dError('It takes nothing.', { code: 'E2D_STORE_FAILED' });
      created.push(key);
      return etcd.objects.create(key, body, bounds);
    },
  });
  const node = await etcd.node({ objects, delayMs: 10 });
  for (let at = 0; at < 100; at += 1) await etcd.put(`/d/${at}`);
  await waitFor('the store is asked', () => wasCalled);
  expect(node.updates.at(-1)?.waits).toBe(true);
  isAway = false;
  await expectCompleteLog();
  expect(created.length).toBeLessThan(10);
  node.stop();
});

test('a writer that sees a stale listing stores some changes again without conflict', async () => {
  const first = await etcd.node();
  for (const name of ['/j/1', '/j/2', '/j/3']) {
    await etcd.put(name);
    await etcd.stored();
  }
  first.stop();
  const list: ObjectStore['list'] = async (prefix, bounds) =>
    (await etcd.objects.list(prefix, bounds)).filter(({ key }) => key.endsWith('.gz')).slice(0, -2);
  const late = await etcd.node({ objects: storeWith({ list }) });
  await etcd.put('/j/4');
  await expectCompleteLog();
  late.stop();
  expect(late.problems).toEqual([]);
});

test('at a distance, a lease for each write costs concurrent queries, and its end costs none', async () => {
  etcd.stopNodes();
  const proxy = await startDelayingProxy(etcd.endpoint.url, 10);
  const distant = longTimeoutEndpoint(proxy.url);
  onTestFinished(() => {
    distant.close();
    proxy.stop();
  });
  const queries = { all: 0, open: 0, mostOpen: 0 };
  const grantedTime = async (id: string) => {
    queries.all += 1;
    queries.open += 1;
    queries.mostOpen = Math.max(queries.mostOpen, queries.open);
    await written;
    return distant.grantedTime(id).finally(() => {
      queries.open -= 1;
    });
  };
  const node = await etcd.node({ endpoint: { ...distant, grantedTime } });
  await waitFor('the node follows', () => node.updates.length > 0);
  const writes = Array.from({ length: 100 }, async (_, at) => {
    const id = await etcd.endpoint.grantLease(600 + at);
    await etcd.client.put(`/sessions/${at}`).value('x').lease(id);
    return { id, grantedSeconds: 600 + at };
  });
  const written = Promise.all(writes);
  const granted = await written;
  const stored = (await expectCompleteLog()).flatMap(({ leases }) => leases);
  expect(stored).toEqual(expect.arrayContaining(granted));
  await Promise.all(granted.map(({ id }) => etcd.endpoint.revokeLease(id)));
  await expectCompleteLog();
  node.stop();
  expect(queries.all).toBe(100);
  expect(queries.mostOpen).toBeGreaterThan(16);
});

test('the change log continues after etcd is killed and restarted', async () => {
  const node = await etcd.node();
  await etcd.put('/g', 'before');
  await etcd.stored();
  await etcd.cluster.member(0).kill();
  // Other members could accept writes meanwhile, so the node must report that it is stuck.
  await waitFor('it is stuck', () => !!node.updates.at(-1)?.isStuck);
  etcd.cluster.member(0).restart();
  await waitUntilEtcdHealthy(etcd.cluster.member(0));
  await etcd.put('/g', 'after');
  await expectCompleteLog();
  expect(node.updates.at(-1)?.ended).toBeUndefined();
  node.stop();
});

// Every later test that reads the whole change log has to read these keys too.
test('stores large values, and the deletion of 100,000 keys at once', async () => {
  const serializableRead = vi.fn(etcd.endpoint.serializableRead);
  const node = await etcd.node({ endpoint: { ...etcd.endpoint, serializableRead } });
  const value = 'x'.repeat(1_400_000);
  for (const name of ['/e/1', '/e/2', '/e/3', '/e/4']) await etcd.put(name, value);
  const hundred = Array.from({ length: 100 }, (_, at) => at);
  for (const tens of hundred) {
    const put = (batch: number) => {
      const keys = hundred.map((at) => Buffer.from(`/f/${tens}/${batch}/${at}`));
      const success = keys.map((name) => ({ request_put: { key: name, value: Buffer.from('1') } }));
      return etcd.client.kv.txn({ compare: [], success, failure: [] });
    };
    await Promise.all(hundred.slice(0, 10).map(put));
  }
  await etcd.client.delete().prefix('/f/');
  const stored = await expectCompleteLog();
  expect(stored.at(-1)?.events).toHaveLength(100_000);
  expect(serializableRead.mock.calls.length, 'reads for 1,000 transactions').toBeLessThan(500);
  node.stop();
});

test('a compaction that overtakes the watch ends the change log, and is recorded as a gap', async () => {
  await etcd.node();
  await etcd.put('/h', 'stored');
  const last = (await expectCompleteLog()).at(-1)?.revision ?? 0;
  etcd.stopNodes();
  await etcd.put('/h', 'missed');
  await etcd.put('/h', 'kept');
  await etcd.endpoint.compact(last + 2);
  const late = await etcd.node();
  await waitFor('the end', () => late.updates.at(-1)?.ended !== undefined);
  expect(late.updates.at(-1)?.ended).toBe('etcd compacted revisions before e2d could read them');
  // Old versions of etcd also lose events of the compacted revision itself.
  const upTo = expect.toBeOneOf([last + 1, last + 2]);
  expect(await etcd.records('gap')).toMatchObject([{ revision: last, upTo }]);
});

test('a diverged history is not appended to the change log', async () => {
  const { revision } = await etcd.endpoint.status();
  const { usersMark: _, ...known } = etcd.record;
  etcd.record = { ...known, id: 'third', revision };
  await etcd.recordDigest();
  const copy = join(directory, 'copy');
  const member = etcd.cluster.member(0);
  await member.kill();
  await cp(member.dataDir, copy, { recursive: true });
  member.restart();
  await waitUntilEtcdHealthy(member);
  const node = await etcd.node();
  await etcd.put('/i', 'one history');
  await etcd.stored();
  node.stop();
  await member.kill();
  await member.wipe();
  await rename(copy, member.dataDir);
  member.restart();
  await waitUntilEtcdHealthy(member);
  const behind = await etcd.node();
  await waitFor('the end', () => behind.updates.at(-1)?.ended !== undefined);
  expect(behind.updates.at(-1)?.ended).toMatch(/^the cluster was reverted: etcd is at revision/);
  expect(behind.keeper.abandonedId).toBe('third');
  // The next node must notice the revert by itself, without the record of this one.
  const bounds = new AbortController();
  const stored = await etcd.objects.list('e2d.chain/line/third/', bounds);
  const records = stored.filter(({ key }) => key.includes('-diverged-'));
  expect(records).toHaveLength(1);
  await etcd.objects.remove(records[0].key, bounds);
  await etcd.put('/i', 'another history');
  await etcd.put('/i', 'that goes on');
  const beyond = await etcd.node();
  await waitFor('the end', () => beyond.updates.at(-1)?.ended !== undefined);
  expect(beyond.updates.at(-1)?.ended).toMatch(/differs from the one in the backup store$/);
  expect(beyond.keeper.abandonedId).toBe('third');
});

function waitFor(what: string, condition: () => boolean): Promise<unknown> {
  return waitUntil(async () => condition(), { what, withinMs: 20_000, everyMs: 10 });
}
