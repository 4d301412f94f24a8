import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { replayChanges } from '../../../../src/cluster/restore/offline/replay-changes.ts';
import { readPointKeys } from '../../../../src/cluster/unmanaged-restore/local-cluster.ts';
import { writeBuckets } from '../../../support/edit-database.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const { signal } = new AbortController();

function put(name: string, value: string, more: { version?: number; leaseId?: string } = {}) {
  const pair = { key: Buffer.from(name), value: Buffer.from(value) };
  return { kind: 'put', ...pair, createRevision: 2, version: 1, ...more } as const;
}

/** Reads a bumped export, whose last revision has a deletion. */
async function keysWith(leasedValue: string) {
  const transactions: StoredEvent[][] = [
    [put('kept', 'a'), put('gone', 'a'), put('released', 'a', { leaseId: '7' })],
    [put('leased', leasedValue, { leaseId: '7' }), put('released', 'b', { version: 2 })],
    [{ kind: 'delete', key: Buffer.from('gone') }],
  ];
  async function* changes() {
    const [seen, leases] = [{ fromMs: 0, toMs: 0 }, [{ id: '7', grantedSeconds: 60 }]];
    yield transactions.map((events, at) => ({ revision: 2 + at, seen, leases, events }));
  }
  const workDir = temporaryDirectory('point-keys');
  const file = join(workDir, 'db');
  await writeBuckets(file, { alarm: {}, key: {}, lease: {}, meta: {} });
  await replayChanges({
    ...{ file, workDir, signal, integrity: 'known', changes: changes() },
    asExport: { bumpTo: 1_000, clearsMembers: true },
    binaries: () => expect.unreachable('etcd is needed'),
  });
  return readPointKeys(file, signal);
}

test('a restore point counts its live keys, and marks those without a lease', async () => {
  const { count, marks } = await keysWith('a');
  expect(count).toBe(3);
  expect([...marks.keys()]).toEqual(['kept', 'released']);
});

test('S4: its fingerprint depends on every value', async () => {
  const { fingerprint } = await keysWith('a');
  expect((await keysWith('a')).fingerprint).toBe(fingerprint);
  expect((await keysWith('b')).fingerprint).not.toBe(fingerprint);
});
