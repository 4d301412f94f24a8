import { expect, test } from 'vitest';
import { azureKeyOf } from '../../../../src/adapters/object-stores/azure-key.ts';
import { load } from '../../base/config/machine.ts';

const inAzure = { E2D_SNAPSHOT_BACKUP_URL: 'azblob://backups/copy' };

test.each<[Record<string, string>, string | undefined]>([
  [{ ...inAzure, E2D_AZURE_ACCOUNT: 'staging' }, undefined],
  [{ ...inAzure, AZURE_STORAGE_ACCOUNT: 'staging' }, undefined],
  [{ ...inAzure, E2D_AZURE_ACCOUNT: 'staging', AZURE_STORAGE_KEY_PROD: 'second' }, 'second'],
  [{ ...inAzure, E2D_AZURE_ACCOUNT: 'prod.blob.example' }, 'general'],
  [
    { ...inAzure, AZURE_STORAGE_ACCOUNT: 'staging', AZURE_STORAGE_CONNECTION_STRING: 'x' },
    'general',
  ],
  [{ AZURE_STORAGE_ACCOUNT: 'staging', E2D_SNAPSHOT_BACKUP_URL: 's3://backups/copy' }, 'general'],
  [{ AZURE_STORAGE_ACCOUNT: 'staging' }, 'general'],
  [{}, 'general'],
])('with %j, the key of a source is %s', async (variables, expected) => {
  const E2D_RESTORE_FROM = 'azblob://backups/etcd?account=prod';
  const env = { ...variables, E2D_RESTORE_FROM, AZURE_STORAGE_KEY: 'general' };
  const { restoreFrom } = await load({ env });
  expect(azureKeyOf('prod', restoreFrom!.snapshots.store, env)).toBe(expected);
  expect(azureKeyOf('staging', {}, env)).toBe('general');
});
