import { describe, expect, test } from 'vitest';
import { dataKey, recordKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { SeededRandom } from '../../../../../src/tools/simulation/seeded-random.ts';
import {
  SimulatedStore,
  type StoreChange,
} from '../../../../../src/tools/simulation/store/simulated-store.ts';
import { directoryOf } from '../../../../../src/tools/simulation/store/stored-snapshot.ts';
import { backedUpWorld } from '../checkers/restored-world.ts';
import { storeOf } from '../checkers/run-world.ts';

const begun = { kind: 'text', text: '{}' } as const;

function open() {
  const changes: StoreChange[] = [];
  let waitedMs = 0;
  const store = new SimulatedStore({
    passed: (delayMs) => {
      waitedMs += delayMs;
      return Promise.resolve();
    },
    onChange: (change) => changes.push(change),
  });
  const caller = { random: new SeededRandom(3), lineage: 'ours' };
  return { store, caller, changes, waitedMs: () => waitedMs };
}

describe('the simulated backup store', () => {
  test('never overwrites an object, and reports each write', async () => {
    const { store, caller, changes } = open();
    await store.create('a/b', begun, caller);
    await expect(store.create('a/b', begun, caller)).rejects.toMatchObject({
      code: 'E2D_STORE_EXISTS',
    });
    expect(changes).toEqual([{ kind: 'objectCreated', key: 'a/b', lineage: 'ours' }]);
    expect(await store.read('a/b', caller)).toBe(begun);
    await expect(store.read('a/c', caller)).rejects.toMatchObject({ code: 'E2D_STORE_MISSING' });
  });

  test('lists a directory as a snapshot once its record exists', async () => {
    const { run } = await backedUpWorld();
    const store = storeOf(run.world);
    const [newest] = store.snapshots;
    if (newest === undefined) throw new Error('nothing was taken');
    const { caller } = open();
    await resultOf(run, store.remove(recordKey(newest.id), caller));
    expect(store.entries.map(({ id }) => id)).not.toContain(newest.id);
    expect([...store.objects.keys()]).toContain(dataKey(newest.id));
    store.put(recordKey(newest.id), { kind: 'record', record: newest.record });
    expect(store.entries[0]?.id).toBe(newest.id);
  });

  test('a stale listing omits newer snapshots until it is refreshed', async () => {
    const { run } = await backedUpWorld();
    const store = storeOf(run.world);
    const { caller } = open();
    store.freeze();
    const before = store.entries.map(({ id }) => id);
    await run.pass(15_000);
    expect(store.entries.length).toBeGreaterThan(before.length);
    expect(idsOf(await resultOf(run, store.list('', {}, caller)))).toEqual(before);
    store.thaw();
    expect(idsOf(await resultOf(run, store.list('', {}, caller)))).toEqual(
      store.entries.map(({ id }) => id),
    );
  });

  test('an empty listing is never stale', async () => {
    const { store, caller } = open();
    store.freeze();
    store.put(recordKey('x'), begun);
    expect(idsOf(await store.list('', {}, caller))).toEqual(['x']);
  });

  test('fails every call and changes nothing while it is down', async () => {
    const { store, caller, changes, waitedMs } = open();
    store.isDown = true;
    await expect(store.create('a/b', begun, caller)).rejects.toMatchObject({
      code: 'E2D_STORE_UNREACHABLE',
    });
    await expect(store.list('', {}, caller)).rejects.toMatchObject({
      code: 'E2D_STORE_UNREACHABLE',
    });
    expect([changes, store.objects.size]).toEqual([[], 0]);
    expect(waitedMs()).toBeGreaterThan(3_000);
  });

  test('fails intermittently either before or after the write', async () => {
    const { store, caller } = open();
    store.failing = 1;
    const keys = Array.from({ length: 40 }, (_, at) => `a/${at}`);
    for (const key of keys) {
      await expect(store.create(key, begun, caller)).rejects.toMatchObject({
        code: 'E2D_STORE_FAILED',
      });
    }
    expect(store.objects.size).toBeGreaterThan(5);
    expect(store.objects.size).toBeLessThan(35);
  });

  test('delays calls when it is slow', async () => {
    const { store, caller, waitedMs } = open();
    store.slowMs = 4_000;
    await store.list('', {}, caller);
    expect(waitedMs()).toBeGreaterThan(4_000);
  });
});

test('e2d marks the backup store, and removes an upload whose last reply was lost', async () => {
  const { run, events } = await backedUpWorld([], { size: 1 });
  const store = storeOf(run.world);
  expect(store.objects.has('e2d.store.json')).toBe(true);
  const create = store.create.bind(store);
  let failedId = '';
  store.create = async (key, body, caller) => {
    await create(key, body, caller);
    if (failedId !== '' || !key.endsWith('.meta')) return;
    failedId = directoryOf(key);
    throw new Error('The reply was lost.');
  };
  await run.pass(10_000);
  const removal = { key: expect.stringContaining(failedId), isUndo: true };
  expect(events.filter(({ kind }) => kind === 'objectRemoved')).toMatchObject(
    Array(4).fill(removal),
  );
});

/** Advances virtual time so that the call can finish, and returns its result. */
async function resultOf<T>(run: { pass(ms: number): Promise<void> }, call: Promise<T>): Promise<T> {
  await run.pass(100);
  return call;
}

/** Returns the listed snapshots, newest first. */
function idsOf(objects: readonly { readonly key: string }[]) {
  return objects
    .flatMap(({ key }) => (key === recordKey(directoryOf(key)) ? directoryOf(key) : []))
    .reverse();
}
