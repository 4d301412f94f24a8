import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import type { OpenSnapshots } from '../../../../../src/cluster/backup/open-snapshots.ts';
import { takeAndUploadSnapshot } from '../../../../../src/cluster/backup/snapshots/take-and-upload-snapshot.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { scriptedEndpoint } from '../../../adapters/etcd/scripted-endpoint.ts';
import { revisionOf, storeRevisions } from '../change-log/segments/samples.ts';
import { buildEntry } from '../listing/build-entries.ts';

const database = Buffer.alloc(8_192, 'keys');
database.writeUInt32LE(0xed0cdaed, 16);
database.writeUInt32LE(2, 20);
database.writeUInt32LE(4_096, 24);
const content = Buffer.concat([database, createHash('sha256').update(database).digest()]);

function etcdAt(revision: number): EtcdEndpoint {
  const status = { revision, raftTerm: 2, raftAppliedIndex: 300, version: '3.6.14' };
  const record = { lineage: 'oak', requiredSize: 3 };
  return scriptedEndpoint('http://a', {
    status: async () => status as Awaited<ReturnType<EtcdEndpoint['status']>>,
    memberList: async () => ({ members: [] }) as never,
    get: async () => ({ value: JSON.stringify(record) }) as never,
    snapshot: async () => ({ totalBytes: content.length, chunks: Readable.from([content]) }),
  });
}

test('detects a rollback when the cluster is behind its stored changes', async () => {
  const before = buildEntry({ revision: 100 });
  const objects = new MemoryStore();
  const from = { snapshotId: before.id, lineage: 'oak', revision: 100 };
  const changes = [101, 102, 103, 104, 105].map((revision) => revisionOf(revision));
  await storeRevisions(objects, changes, { from, key: null });
  const catalogue = new Catalogue({ objects, single: async () => null });
  const config = { backupDelayMs: 5_000, compression: false, retention: before.record.retention };
  const snapshots = { catalogue, config, keys: [], encryptionKey: null } as unknown;
  const messages: string[] = [];
  const take = async (revision: number, abandonedId: string | null = null) => {
    const { ordinal } = await takeAndUploadSnapshot(snapshots as OpenSnapshots, {
      lineage: 'oak',
      requiredSize: 3,
      trigger: 'interval',
      withHashKv: false,
      endpoint: etcdAt(revision),
      clock: systemClock,
      abandonedId,
      seen: { entries: [before], unknown: [] },
      signal: new AbortController().signal,
      onProblem: (message) => messages.push(message),
    });
    return ordinal;
  };
  expect(await take(105)).toBe(0);
  expect(messages).toEqual([]);
  expect(await take(104)).toBe(1);
  expect(messages).toEqual([expect.stringContaining('changes up to revision 105')]);
  expect(await take(110, before.id)).toBe(1);
});
