import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import type { StoredRevision } from '../../../../../../machines/backup/change-log-segments.ts';
import type { SnapshotRecord } from '../../../../../../machines/backup/snapshot-record.ts';
import { listChangeLog } from '../../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { readChangeLog } from '../../../../../../src/cluster/backup/change-log/segments/read-change-log.ts';
import { RunningHash } from '../../../../../../src/cluster/backup/change-log/segments/running-hash.ts';
import type { SnapshotKey } from '../../../../../../src/cluster/backup/formats/snapshot-key.ts';
import { MemoryStore } from '../../../../../support/memory-store.ts';
import { keyOf } from '../../formats/samples.ts';
import { putOf, revisionOf, start, storeRevisions } from './samples.ts';

const { signal } = new AbortController();
const range = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, at) => revisionOf(first + at));

async function changeLogIn(objects: MemoryStore, key: SnapshotKey | null = null) {
  const { snapshotId: id, lineage, revision } = start;
  const record = { id, lineage, revision, encryptionKeyId: key?.id ?? null } as SnapshotRecord;
  return listChangeLog(objects, record, { keys: key === null ? [] : [keyOf(9), key], signal });
}

async function readAll(objects: MemoryStore, key: SnapshotKey | null = null, to?: number) {
  const found: StoredRevision[] = [];
  const changeLog = await changeLogIn(objects, key);
  const reading = { signal, ...(to === undefined ? {} : { to }) };
  for await (const run of readChangeLog(objects, changeLog, reading)) found.push(...run);
  return found;
}

describe('stored changes', () => {
  test.each([
    ['encrypted', keyOf(7)],
    ['not encrypted', null],
  ])('are read as written, %s', async (_, key) => {
    const objects = new MemoryStore();
    const written: StoredRevision[] = [
      {
        revision: 11,
        seen: { fromMs: 1_000, toMs: 2_000 },
        leases: [
          { id: '7587872398372387', grantedSeconds: 60 },
          { id: '1', grantedSeconds: null },
        ],
        events: [
          putOf('a', 'x'.repeat(70_000), { leaseId: '7587872398372387', version: 3 }),
          { kind: 'delete', key: Buffer.from([0, 255, 10]) },
          putOf('', ''),
        ],
      },
      revisionOf(12),
    ];
    const hash = await storeRevisions(objects, written, { from: start, key });
    await storeRevisions(objects, range(13, 20), { from: start, key, hash });
    expect(await readAll(objects, key)).toEqual([...written, ...range(13, 20)]);
    expect((await readAll(objects, key, 14)).at(-1)?.revision).toBe(14);
    expect(objects.keys.some((name) => objects.text(name)?.includes('key 12'))).toBe(false);
  });

  test('keep each lease with its revision, whichever part of the revision has it', async () => {
    const objects = new MemoryStore();
    const part = (name: string, id: string) => {
      const leases = [{ id, grantedSeconds: 9 }];
      return { ...revisionOf(11, [putOf(name, 'x', { leaseId: id })]), leases };
    };
    await storeRevisions(objects, [part('a', '1'), part('b', '2'), revisionOf(12)], {
      from: start,
      key: null,
    });
    const found = await readAll(objects);
    expect(found.map(({ leases }) => leases.map(({ id }) => id))).toEqual([['1', '2'], []]);
  });

  test('can be stored by several nodes with different segment boundaries', async () => {
    const objects = new MemoryStore();
    const written = { from: start, key: null };
    await storeRevisions(objects, range(11, 15), written);
    const other = await storeRevisions(objects, range(11, 13), written);
    await storeRevisions(objects, range(14, 20), { ...written, hash: other });
    expect((await readAll(objects)).map(({ revision }) => revision)).toEqual(
      range(11, 20).map(({ revision }) => revision),
    );
  });

  test('are refused if two nodes stored conflicting changes', async () => {
    const objects = new MemoryStore();
    const written = { from: start, key: null };
    const common = await storeRevisions(objects, range(11, 12), written);
    const at = { revision: common.revision, digest: common.digest };
    await storeRevisions(objects, [revisionOf(13, [putOf('other', 'x')])], {
      ...written,
      hash: new RunningHash(at),
    });
    await storeRevisions(objects, range(13, 15), { ...written, hash: new RunningHash(at) });
    await expect(readAll(objects)).rejects.toMatchObject({
      code: 'E2D_CHAIN_BROKEN',
      message: expect.stringContaining('revision 13 is stored twice with different content'),
      remedy: 'The newest revision that this change log can restore is 12.',
    });
  });

  test('S24: are not called damaged if a later version wrote them', async () => {
    const objects = new MemoryStore();
    await storeRevisions(objects, range(11, 12), { from: start, key: null });
    objects.put(objects.keys[0] ?? '', gzipSync('{"version":99}\n'));
    await expect(readAll(objects)).rejects.toThrow(/^The change log is unusable, (?!.*damaged)/);
  });

  test('can be read from any segment without reading the earlier ones', async () => {
    const [objects, key] = [new MemoryStore(), keyOf(7)];
    const hash = await storeRevisions(objects, range(11, 12), { from: start, key });
    await storeRevisions(objects, range(13, 14), { from: start, key, hash });
    const changeLog = await changeLogIn(objects, key);
    objects.put(objects.keys[0] ?? '', Buffer.from('not to be read'));
    const found: StoredRevision[] = [];
    const reading = { signal, from: changeLog.segments[1] };
    for await (const run of readChangeLog(objects, changeLog, reading)) found.push(...run);
    expect(found).toEqual(range(13, 14));
  });

  test('report the newest restorable revision when a segment is damaged', async () => {
    const objects = new MemoryStore();
    const hash = await storeRevisions(objects, range(11, 12), { from: start, key: null });
    await storeRevisions(objects, range(13, 14), { from: start, key: null, hash });
    const [, last = ''] = objects.keys;
    const whole = Buffer.from(await bytesOf(objects, last));
    objects.put(last, whole.subarray(0, -20));
    await expect(readAll(objects)).rejects.toMatchObject({
      message: expect.stringContaining('revisions 13 to 14 cannot be restored'),
      remedy: 'The newest revision that this change log can restore is 12.',
    });
    await expect(readAll(objects)).rejects.not.toThrow('The snapshot is damaged');
    expect(await readAll(objects, null, 12)).toHaveLength(2);
  });
});

async function bytesOf(objects: MemoryStore, key: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of await objects.read(key, { signal })) chunks.push(chunk);
  return Buffer.concat(chunks);
}
