import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { LineageEvidence } from '../../../../machines/backup-only/continuity.ts';
import type { PinnedEndpoint } from '../../../../src/adapters/etcd/client/pinned-endpoint.ts';
import { storeError } from '../../../../src/adapters/object-stores/store-error.ts';
import { systemClock as clock } from '../../../../src/base/clock/clock.ts';
import { rejectOnAbort } from '../../../../src/base/clock/reject-on-abort.ts';
import type { HistoryVerdict } from '../../../../src/cluster/backup/digests/compare-history.ts';
import { Arbiter } from '../../../../src/cluster/backup/disputes/arbiter.ts';
import type { SnapshotRequest } from '../../../../src/cluster/backup/host.ts';
import type { StoreManager } from '../../../../src/cluster/backup/manager.ts';
import { BackupSource } from '../../../../src/cluster/backup-only/backup-source.ts';
import { member, status } from '../../../support/builders.ts';
import { BackupFixture } from '../../../support/built-backup.ts';

const { signal } = new AbortController();
const external = { clusterId: 'c1', endpoints: ['a', 'b'], sequence: 1 };

/** Only the endpoints in `up` answer. */
function sourceOf(clusterId: string, up = ['a']) {
  const store = new BackupFixture();
  const outage = { isOn: false, isFull: false, delayMs: 0 };
  const open = async () => {
    if (outage.isOn) throw storeError('unreachable', { place: 's3://b', doing: 'list' });
    if (outage.delayMs > 0) await new Promise((resolve) => setTimeout(resolve, outage.delayMs));
    return store.view;
  };
  const dial = vi.fn(
    async (url: string) =>
      ({
        url,
        lost: signal,
        checkAccess: async () => (up.includes(url) ? null : expect.unreachable('refused')),
        memberList: async () => ({ members: [] }),
        status: async () => status('a', { clusterId, revision: 10 }),
        close: () => undefined,
      }) as unknown as PinnedEndpoint,
  );
  const storeReceived = async () => {
    if (outage.isFull) throw storeError('full', { place: 's3://b', doing: 'write' });
  };
  const prune = vi.fn(async () => undefined);
  const flush = vi.fn(async (_: SnapshotRequest) => 10);
  const compare = vi.fn(async (): Promise<HistoryVerdict> => 'same');
  const saved: SnapshotRequest[] = [];
  const take = async (request: SnapshotRequest) => {
    await request.beforeSaving?.(signal);
    saved.push(request);
  };
  const arbiter = new Arbiter({ open, clock } as never);
  const backup = {
    arbiter,
    open,
    storeReceived,
    prune,
    flush,
    compare,
    take,
  } as unknown as StoreManager;
  const logged: unknown[] = [];
  const write = (...parts: unknown[]) => void logged.push(...parts);
  const log = { info: write, warn: write };
  const disk: { point: LineageEvidence | null } = { point: null };
  const resumePoint = {
    read: async () => disk.point,
    write: async (point: LineageEvidence | null) => void Object.assign(disk, { point }),
  };
  const urls = external.endpoints;
  const source = new BackupSource({ urls, clock, dial, backup, log, resumePoint });
  return {
    arbiter,
    store,
    outage,
    dial,
    prune,
    flush,
    compare,
    saved,
    logged,
    disk,
    source,
    connect: async () => (await source.connect(signal)).identity.lineage,
  };
}

test('S6: only a process that has taken a snapshot says since when it backs up', async () => {
  const { source, saved, connect } = sourceOf('c1');
  await connect();
  await source.save(signal);
  await source.save(signal);
  const times = saved.map(({ external }) => external?.clusterSinceMs);
  expect(times).toEqual([undefined, expect.any(Number)]);
});

test('S1: a failover during an outage of the backup store keeps the lineage', async () => {
  const { store, outage, prune, connect } = sourceOf('c1');
  const lineage = await connect();
  store.snapshot(10, { lineage, external });
  outage.isOn = true;
  await expect(connect()).rejects.toMatchObject({ code: 'E2D_STORE_UNREACHABLE' });
  Object.assign(outage, { isOn: false, isFull: true });
  await expect(connect()).rejects.toMatchObject({ code: 'E2D_STORE_FULL' });
  expect(prune).toHaveBeenCalledWith(lineage, expect.any(AbortSignal));
  outage.isFull = false;
  expect(await connect()).toBe(lineage);
});

test.each([
  [0, false],
  [3_600_000, true],
])(
  'a backup store that answers after %i ms is logged as awaited: %s',
  async (delayMs, isLogged) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const { outage, logged, connect } = sourceOf('c1');
    outage.delayMs = delayMs;
    const connecting = connect();
    if (delayMs === 0) await connecting;
    await vi.advanceTimersByTimeAsync(15_000);
    expect(logged.join().includes('Waiting for the backup store')).toBe(isLogged);
  },
);

test('S22: a new process learns from the backup store which cluster to back up', async () => {
  const { store, connect } = sourceOf('c2');
  store.snapshot(10, { external });
  await expect(connect()).rejects.toThrow('another cluster (c2) than the backup (c1)');
});

test('S22: in a shared backup store, a new process waits for a record that it cannot read', async () => {
  const { store, connect } = sourceOf('c2');
  const { id } = store.snapshot(10, { external });
  const other = { clusterId: 'c2', endpoints: ['elsewhere'], sequence: 2 };
  store.snapshot(20, { lineage: 'elm', external: other });
  store.objects.fail('read', 'E2D_STORE_FAILED', { prefix: id });
  await expect(connect()).rejects.toThrow('Cannot tell yet which cluster');
});

test.each([
  [external.endpoints, true],
  [['another cluster'], false],
])('S22: a new process tries the members that were stored for %j: %s', async (endpoints, tries) => {
  const { store, connect } = sourceOf('c1', ['http://10.0.0.6:2379']);
  const members = [{ ...member('c'), clientUrls: ['http://10.0.0.6:2379'] }];
  store.snapshot(10, { external: { ...external, endpoints }, members });
  expect(await connect().then(Boolean, () => false)).toBe(tries);
});

test.each([
  [[], 'If they were replaced'],
  [['a'], 'The data at a is damaged'],
])(
  'S38: if the endpoints %j are damaged and the rest down, e2d logs "%s"',
  async (damaged, why) => {
    const url = 'http://10.0.0.6:2379';
    const { store, arbiter, logged, connect } = sourceOf('c1', [...damaged, url]);
    store.snapshot(10, { external, members: [{ ...member('c'), clientUrls: [url] }] });
    vi.spyOn(arbiter, 'isDamaged').mockReturnValueOnce(damaged.length > 0);
    await connect();
    expect(logged.join()).toContain(`uses the member at ${url}. ${why}`);
  },
);

test('S26: a handover replaces the resume point', async () => {
  const { store, disk, source, connect } = sourceOf('c1');
  store.snapshot(10, { lineage: 'l1', external });
  const position = { revision: 10, raftTerm: 1, raftIndex: 1 };
  disk.point = { lineage: 'l1', clusterId: 'c1', position };
  expect(await connect()).toBe('l1');
  await source.finish(signal);
  expect(store.objects.keys.join()).toContain('handover');
  expect(disk.point).toBeNull();
});

test('S30: a planned stop ends at its deadline, even if an upload cannot be cancelled', async () => {
  const { source, flush, connect } = sourceOf('c1');
  await connect();
  flush.mockReturnValue(new Promise(() => undefined));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const onError = vi.fn();
  source.finish(signal).catch(onError);
  await vi.advanceTimersByTimeAsync(45_000);
  expect(String(onError.mock.lastCall)).toContain('Cannot upload the last writes');
});

describe('S30: a planned stop without a connection', () => {
  async function disconnected() {
    const parts = sourceOf('c1');
    const lineage = await parts.connect();
    parts.store.snapshot(10, { lineage, external });
    Object.assign(parts.source.current?.endpoint ?? {}, { lost: AbortSignal.abort() });
    return { ...parts, lineage };
  }

  test('connects again, and stores the last writes', async () => {
    const { source, flush, lineage } = await disconnected();
    await source.finish(signal);
    expect(flush.mock.lastCall?.[0].lineage).toBe(lineage);
    expect(flush.mock.lastCall?.[0]).toHaveProperty('endpoint.lost.aborted', false);
  });

  test('soon gives up on an etcd that does not answer', async () => {
    const { source, dial, store, logged } = await disconnected();
    const checkAccess = (bounds: { signal: AbortSignal }) => rejectOnAbort(bounds.signal);
    dial.mockResolvedValue({ ...(await dial('a')), checkAccess } as unknown as PinnedEndpoint);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    await Promise.all([source.finish(signal), vi.advanceTimersByTimeAsync(3_000)]);
    expect(logged).toContainEqual(expect.stringContaining('Cannot read the last writes'));
    expect(store.objects.keys.join()).toContain('handover');
  });
});

describe('S35: while a new connection is compared with its lineage', () => {
  const continued = expect.objectContaining({ news: 'lineage.continued' });

  async function comparing() {
    const parts = sourceOf('c1');
    const { raftTerm, raftAppliedIndex: raftIndex } = status('a');
    const position = { revision: 10, raftTerm, raftIndex };
    parts.store.snapshot(10, { lineage: 'l1', external, ...position });
    parts.disk.point = { lineage: 'l1', clusterId: 'c1', position };
    let settle: (result: HistoryVerdict | Error) => void;
    parts.compare.mockReturnValueOnce(
      new Promise((resolve, reject) => {
        settle = (result) => (result instanceof Error ? reject(result) : resolve(result));
      }),
    );
    expect(await parts.connect()).toBe('l1');
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const wait = () => vi.advanceTimersByTimeAsync(3_000);
    const answer = (result: HistoryVerdict | Error) => {
      settle(result);
      return wait();
    };
    const request = { trigger: 'interval' } as Parameters<BackupSource['take']>[0];
    return { ...parts, wait, answer, take: () => parts.source.take(request, signal).catch(String) };
  }

  test.each(['same', 'undigested'] as const)('a snapshot waits for "%s"', async (verdict) => {
    const { take, wait, answer, saved, logged } = await comparing();
    void take();
    await wait();
    expect(saved).toEqual([]);
    expect(logged).not.toContainEqual(continued);
    await answer(verdict);
    expect(saved).toMatchObject([{ lineage: 'l1' }]);
    expect(logged.some((one) => continued.asymmetricMatch(one))).toBe(verdict === 'same');
  });

  test.each([
    ['different', undefined],
    ['unknown', 'l1'],
    [new Error('unreadable'), 'l1'],
  ] as const)('a new lineage follows "%s", without another read', async (result, series) => {
    const { source, connect, take, answer, saved, logged, compare } = await comparing();
    const [refusal, ended] = [take(), source.watch(() => undefined, signal)];
    await answer(result);
    expect(await refusal).toContain('Cannot continue lineage l1');
    expect(await ended).toMatchObject({ code: 'E2D_WRONG_LINEAGE' });
    expect(await connect()).not.toBe('l1');
    await take();
    expect(saved.map((one) => one.external?.series?.name)).toEqual([series]);
    expect(compare).toHaveBeenCalledOnce();
    expect(logged).not.toContainEqual(continued);
  });

  test('S1: an outage only delays the result', async () => {
    const { answer, logged } = await comparing();
    await answer(storeError('unreachable', { place: 's3://b', doing: 'list' }));
    expect(logged).toContainEqual(continued);
  });

  test('the next connection is another run, and is compared again', async () => {
    const { source, connect, compare } = await comparing();
    const before = source.current?.run.id;
    expect(await connect()).toBe('l1');
    expect(source.current?.run.id).not.toBe(before);
    expect(compare).toHaveBeenCalledTimes(2);
  });

  test('S30: a planned stop stores the writes without the result', async () => {
    const { source, store, wait, flush, logged } = await comparing();
    await Promise.all([source.finish(signal), wait()]);
    expect(flush).toHaveBeenCalledOnce();
    expect(logged).toContainEqual(expect.stringContaining('stay unverified'));
    expect(store.objects.keys.join()).toContain('handover');
  });

  test('S30: a planned stop stores another history in a new lineage', async () => {
    const { source, answer, flush } = await comparing();
    await Promise.all([source.finish(signal), answer('different')]);
    expect(flush.mock.lastCall?.[0].lineage).not.toBe('l1');
  });
});
