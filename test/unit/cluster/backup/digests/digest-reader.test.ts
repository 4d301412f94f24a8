import { expect, onTestFinished, test, vi } from 'vitest';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { systemClock as clock } from '../../../../../src/base/clock/clock.ts';
import { pause } from '../../../../../src/base/clock/pause.ts';
import { DigestReader } from '../../../../../src/cluster/backup/digests/digest-reader.ts';
import { ScriptedHistory, scanScripted } from './scripted-history.ts';

/** An etcd whose stream takes a minute. A read resolves to its digests or its error. */
function slowEtcd(probes = {}) {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const etcd = new ScriptedHistory('a=1');
  const { endpoint } = etcd;
  async function* chunks(signal: AbortSignal) {
    const stream = await endpoint.snapshot({ signal });
    await pause(60_000, clock, signal);
    yield* stream.chunks;
  }
  const snapshot = async ({ signal }) => ({ totalBytes: 1e6, chunks: chunks(signal) });
  const runOf = () => ({ id: 'first', witnessed: new Set<string>() });
  const reader = new DigestReader({ clock, scan: scanScripted, runOf });
  const wanted = { from: 2, upTo: 2, signal: new AbortController().signal };
  const start = (overrides = {}) =>
    reader.read({ ...endpoint, ...probes, snapshot, ...overrides }, wanted).catch((error) => error);
  const read = async (forMs = 200_000, then?: () => void) => {
    const reading = start();
    await vi.advanceTimersByTimeAsync(forMs);
    then?.();
    return reading;
  };
  return { etcd, reader, start, read };
}

test('S19: a read gives way to a defragmentation, with an error that is retried', async () => {
  const { read } = slowEtcd({
    isDefragmenting: vi.fn(async () => false).mockResolvedValueOnce(true),
  });
  expect(await read()).toBeInstanceOf(EtcdError);
  expect(await read()).toMatchObject({ revision: 2 });
});

test('S19: a read gives way to a silent etcd without metrics', async () => {
  const { read } = slowEtcd({
    serializableRead: () => Promise.reject(new EtcdError('deadline', '')),
  });
  expect(String(await read())).toContain('etcd is unresponsive');
});

test('S35: reads that never finish cause a warning, until one does', async () => {
  const { reader, read } = slowEtcd();
  await read(5_000, () => reader.forget());
  await read(5_000, () => reader.cancel());
  expect(reader.warning()).toBeNull();
  await read(10_000, () => reader.forget());
  expect(reader.warning()).toMatch(/stays unverified .* last 2 reads .* connection to etcd broke/);
  await vi.advanceTimersByTimeAsync(70_000);
  expect(reader.warning(), 'this node no longer needs the digests').toBeNull();
  const reading = read(60_000);
  expect(reader.warning()).not.toBeNull();
  await reading;
  expect(await reader.keepReadingDuring(async () => reader.warning())).toBeNull();
});

test('S35: after each restart of seven members, the read starts before a compaction', async () => {
  const { etcd, reader, start } = slowEtcd();
  const reads = Promise.resolve().then(async () => {
    for (let restarts = 0; restarts < 7; restarts += 1) {
      await start();
      reader.forget();
    }
    etcd.put('a=2');
    setTimeout(() => Object.assign(etcd, { compacted: 3 }), 1_000);
    return start();
  });
  await vi.advanceTimersByTimeAsync(1_800_000);
  expect((await reads).first).toBe(2);
});

test('S35: attempts that do not reach etcd delay no later read', async () => {
  const { etcd, reader, start, read } = slowEtcd();
  const snapshot = () => Promise.reject(new EtcdError('unavailable', 'refused'));
  for (let attempt = 0; attempt < 10; attempt += 1) await start({ snapshot });
  await read(60_000);
  reader.forget();
  void start();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(etcd.snapshots).toBe(2);
  reader.cancel();
});
