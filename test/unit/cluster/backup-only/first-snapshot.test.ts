import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { systemClock as clock } from '../../../../src/base/clock/clock.ts';
import type { OpenSnapshots } from '../../../../src/cluster/backup/open-snapshots.ts';
import { takeAndUploadSnapshot } from '../../../../src/cluster/backup/snapshots/take-and-upload-snapshot.ts';
import { status } from '../../../support/builders.ts';
import { BackupFixture } from '../../../support/built-backup.ts';
import { scriptedEndpoint } from '../../adapters/etcd/scripted-endpoint.ts';
import { database, put, record, root } from '../backup/digests/bolt-pages.ts';
import { buildRecord } from '../backup/listing/build-entries.ts';

const { signal } = new AbortController();
const series = { name: 'l1', sinceMs: 0 };

/** Backs up a cluster in which one key has had these values, and returns the recorded series. */
async function seriesAfter({ view }: BackupFixture, lineage: string, values: readonly string[]) {
  const keys = database({ 3: root(values.map((value, at) => record(put(2 + at, 'a', value)))) });
  const content = Buffer.concat([keys, createHash('sha256').update(keys).digest()]);
  const endpoint = scriptedEndpoint('http://a', {
    status: async () => ({ ...status('a', { revision: 1 + values.length }), alarms: [] }),
    memberList: async () => ({ clusterId: 'c1', members: [] }),
    linearizableRead: async () => undefined,
    snapshot: async () => ({ totalBytes: content.length, chunks: Readable.from([content]) }),
  });
  const config = { backupDelayMs: 5_000, retention: buildRecord({}).retention };
  const snapshots = { ...view, config, encryptionKey: null } as OpenSnapshots;
  const { external } = await takeAndUploadSnapshot(snapshots, {
    ...{ lineage, endpoint, clock, signal, requiredSize: 1 },
    trigger: 'interval',
    external: { clusterId: 'c1', endpoints: [endpoint.url], series },
    seen: await view.catalogue.list({ signal }),
    onProblem: expect.unreachable,
  });
  return external?.series;
}

test('S6: a lineage joins a series unless its first snapshot shows another history', async () => {
  const store = new BackupFixture();
  await seriesAfter(store, 'l1', ['old']);
  expect(await seriesAfter(store, 'l2', ['old', 'next'])).toEqual(series);
  expect(await seriesAfter(store, 'l3', ['old', 'other', 'next'])).toBeUndefined();
  expect(await seriesAfter(store, 'l3', ['old', 'other', 'next', 'last'])).toBeUndefined();
});
