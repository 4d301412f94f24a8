import { expect, test } from 'vitest';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import {
  readClusterRecord,
  serializeRecord,
  writeClusterRecord,
} from '../../../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import { scriptedEndpoint } from '../scripted-endpoint.ts';

function holding(value: string | null) {
  const pair = { key: '/_e2d/cluster', createRevision: '2', modRevision: '2' };
  return scriptedEndpoint('http://a:1', {
    get: async () => (value === null ? null : { ...pair, value }),
  });
}

test('a cluster without a record has null', async () => {
  expect(await readClusterRecord(holding(null))).toBeNull();
});

test('a record is read', async () => {
  const record = { lineage: 'l-1', requiredSize: 3 };
  expect(await readClusterRecord(holding(JSON.stringify(record)))).toEqual(record);
});

test.each([
  ...['', '{', '[]', '{"lineage":"l","requiredSize":"3"}', '{"lineage":"","requiredSize":3}'],
  // The record is gossiped, logged and displayed, so its text must be short and printable.
  JSON.stringify({ lineage: 'l\u001b[2J', requiredSize: 3 }),
  JSON.stringify({ lineage: 'l'.repeat(257), requiredSize: 3 }),
  JSON.stringify({
    lineage: 'l',
    requiredSize: 3,
    parent: { lineage: null, snapshotId: '\u009b31m', revision: 1 },
  }),
])('an invalid record counts as absent: %s', async (value) => {
  expect(await readClusterRecord(holding(value))).toBeNull();
});

/**
 * Handles a transaction as etcd would. If `present` is given, the record was created at revision 2.
 */
function transacting(present: string | null): EtcdEndpoint {
  const pair = {
    key: '/_e2d/cluster',
    createRevision: '2',
    modRevision: '2',
    value: present ?? '',
  };
  return scriptedEndpoint('http://a:1', {
    // If a record exists, it was written after this read.
    get: async () => null,
    transact: async ({ conditions }) => {
      const isNew = conditions.every(
        (one) => 'createRevision' in one && one.createRevision === '0',
      );
      const succeeded = conditions.length === 0 || (isNew && present === null);
      return { succeeded, found: succeeded ? [[]] : [[pair]], revision: '3' };
    },
  });
}

test('a record is written if there is none', async () => {
  const record = { lineage: 'l-2', requiredSize: 5 };
  expect(await writeClusterRecord(transacting(null), record)).toEqual(record);
});

test('a record that is there already stays, and is given back', async () => {
  const present = { lineage: 'l-1', requiredSize: 3 };
  const written = writeClusterRecord(transacting(JSON.stringify(present)), {
    lineage: 'l-2',
    requiredSize: 5,
  });
  expect(await written).toEqual(present);
});

test('the next record keeps unknown fields from a later e2d, but no other old field', () => {
  const before = JSON.stringify({ lineage: 'l', requiredSize: 3, wantedSize: 5, ofLater: [7] });
  const next = serializeRecord({ lineage: 'l', requiredSize: 5 }, before);
  expect(JSON.parse(next)).toEqual({ lineage: 'l', requiredSize: 5, ofLater: [7] });
});
