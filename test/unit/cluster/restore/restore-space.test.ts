import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { restoreSpaceBytes } from '../../../../src/cluster/restore/restore-source.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { databaseOf, keyOf, packed, withTrailer } from '../backup/formats/samples.ts';

const database = databaseOf(2_000);

test.each([
  ['compressed', null, true],
  ['compressed and encrypted', keyOf(1), true],
  ['encrypted with a missing key', keyOf(2), false],
])('S27: the disk space to restore a file that is %s', async (_, key, isReadable) => {
  const path = join(temporaryDirectory(), 'snapshot');
  const { stored } = await packed(withTrailer(database), { compression: 'gzip', key });
  writeFileSync(path, stored);
  const bytes = await restoreSpaceBytes({ kind: 'file', path, keys: [keyOf(1)] });
  expect(bytes).toBe(2 * (isReadable ? database : stored).length);
});
