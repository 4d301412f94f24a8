import { expect, test } from 'vitest';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import type { OpenSnapshots } from '../../../../../src/cluster/backup/open-snapshots.ts';
import { takeAndUploadSnapshot } from '../../../../../src/cluster/backup/snapshots/take-and-upload-snapshot.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { revisionOf, storeRevisions } from '../change-log/segments/samples.ts';
import { ScriptedHistory, scanScripted } from '../digests/scripted-history.ts';
import { buildEntry } from '../listing/build-entries.ts';

const etcdAt = (revision: number) =>
  new ScriptedHistory(...Array(revision - 1).fill('key=1')).endpoint;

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
      endpoint: etcdAt(revision),
      clock: systemClock,
      abandonedId,
      environment: { scan: scanScripted },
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
