import { expect, test } from 'vitest';
import { azureKeyOf } from '../../../../src/adapters/object-stores/azure-key.ts';
import { load } from '../../base/config/machine.ts';

test.each<[Record<string, string>, string | undefined]>([
  [{ E2D_AZURE_ACCOUNT: 'staging' }, undefined],
  [{ AZURE_STORAGE_ACCOUNT: 'staging' }, undefined],
  [{ E2D_AZURE_ACCOUNT: 'staging', AZURE_STORAGE_KEY_PROD: 'second' }, 'second'],
  [{ E2D_AZURE_ACCOUNT: 'prod.blob.example' }, 'general'],
  [{}, 'general'],
])('with %j, the key of a source is %s', async (variables, expected) => {
  const E2D_RESTORE_FROM = 'azblob://backups/etcd?account=prod';
  const env = { ...variables, E2D_RESTORE_FROM, AZURE_STORAGE_KEY: 'general' };
  const { restoreFrom } = await load({ env });
  expect(azureKeyOf('prod', restoreFrom!.snapshots.store, env)).toBe(expected);
  expect(azureKeyOf('staging', {}, env)).toBe('general');
});
