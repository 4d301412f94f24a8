import { expect, test } from 'vitest';
import { DATA_FILE, META_FILE } from '../../../../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { storeIdentityVerifier } from '../../../../../src/cluster/backup/listing/store-identity.ts';
import { markStore } from '../../../../../src/cluster/backup/listing/store-marker.ts';
import { BackupFixture } from '../../../../support/built-backup.ts';

const { signal } = new AbortController();

/** The node has seen snapshot 10 and changes up to 20. They and the marker have expired. */
async function afterExpiry({
  revision = 30,
  lineage = 'oak',
  lacks = '',
  canBeUnmounted = false,
  hasOtherMarker = false,
}) {
  const store = new BackupFixture();
  const { objects } = store;
  const newest = { id: store.snapshot(10).id, lineage: 'oak', revision: 20 };
  await store.lose(newest.id);
  const { id } = store.snapshot(revision, { lineage });
  if (lacks !== '') await store.lose(`${id}/${lacks}`);
  if (hasOtherMarker) await markStore(objects, { signal });
  const url = objects.place;
  const none = async () => null;
  const read = async () => ({ url, id: 'known', newest });
  const record = { read, write: none, path: none, missingMount: none };
  const verifier = storeIdentityVerifier({ url, record, onProblem: expect.fail });
  return new Catalogue({ objects, single: none, canBeUnmounted }, verifier);
}

test('a bucket without its marker is recognized by a newer snapshot of the lineage', async () => {
  const catalogue = await afterExpiry({});
  expect(await catalogue.mark({ signal })).toBeNull();
  expect(await catalogue.list({ signal })).toMatchObject({ mark: null, unknown: [] });
});

test.each([
  { revision: 5 },
  { revision: 15 },
  { lineage: 'elm' },
  { lacks: DATA_FILE },
  { lacks: META_FILE },
  { canBeUnmounted: true },
  { hasOtherMarker: true },
])('S1: another snapshot does not identify the backup store: %o', async (difference) => {
  const catalogue = await afterExpiry(difference);
  await expect(catalogue.list({ signal })).rejects.toMatchObject({ code: 'E2D_STORE_STRANGE' });
});
