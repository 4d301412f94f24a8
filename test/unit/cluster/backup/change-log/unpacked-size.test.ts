import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { estimateUnpackedBytes } from '../../../../../src/cluster/backup/change-log/unpacked-size.ts';
import { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';
import { BusyLog } from '../../../../support/busy-backup.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { buildRecord } from '../listing/build-entries.ts';

const { signal } = new AbortController();

/** Stores one segment for each value. */
async function storeOf(values: readonly Buffer[], key: SnapshotKey | null) {
  const objects = new MemoryStore();
  const log = new BusyLog(buildRecord({ revision: 10 }), key);
  const segments = [];
  for (const value of values) {
    const [name, bytes] = await log.segment([log.put('/key', value)]);
    objects.put(name, bytes);
    segments.push({ key: name, storedBytes: bytes.length });
  }
  return { segments, source: { objects, keys: key ? [key] : [], signal } };
}

test.each([
  ['plain', null],
  ['encrypted', new SnapshotKey(randomBytes(32))],
])('the size of a mixed, %s change log is estimated from 8 segments', async (_, key) => {
  const values = [
    ...Array.from({ length: 40 }, () => Buffer.alloc(90_000)),
    ...Array.from({ length: 40 }, () => randomBytes(600)),
  ];
  const { segments, source } = await storeOf(values, key);
  const base64Bytes = (40 * 90_600 * 4) / 3;
  const ratio = (await estimateUnpackedBytes(segments, source)) / base64Bytes;
  expect(ratio).toBeGreaterThan(0.75);
  expect(ratio).toBeLessThan(1.25);
  expect(source.objects.calls.filter((call) => call.startsWith('read '))).toHaveLength(8);
});

test('the stored size is used if no segment can be read', async () => {
  const { source } = await storeOf([], null);
  expect(await estimateUnpackedBytes([{ key: 'missing', storedBytes: 70 }], source)).toBe(70);
  expect(await estimateUnpackedBytes([], source)).toBe(0);
});
