import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseEnvironmentFile } from '../../../../src/base/config/environment-file.ts';
import { keyFromFile } from '../../../../src/cluster/backup/formats/snapshot-key.ts';
import { setUpServiceIn } from '../../../support/set-up-service.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { storeOf, taken } from '../snapshot/stored-history.ts';

function machine() {
  const directory = temporaryDirectory('setup');
  const at = (name: string) => join(directory, name);
  mkdirSync(at('store'));
  const flags = ['--etcd-endpoints=a.test', `--snapshot-backup-url=file://${at('store')}`];
  return {
    at,
    flags,
    setUp: (...more: string[]) => setUpServiceIn(at('etc'), [...flags, ...more]),
  };
}

test('the service gets the options, and private copies of their files', async () => {
  const { at, setUp } = machine();
  writeFileSync(at('password'), 'sesame', { mode: 0o600 });
  await setUp('--etcd-user=root', `--etcd-password-file=${at('password')}`, '--backup-delay=2s');
  expect(parseEnvironmentFile(readFileSync(at('etc/env'), 'utf8'))).toMatchObject({
    ETCDCTL_ENDPOINTS: 'http://a.test:2379',
    E2D_BACKUP_DELAY: '2s',
    E2D_ETCD_PASSWORD_FILE: at('etc/etcd-password'),
    E2D_SNAPSHOT_ENCRYPTION_KEY_FILE: at('etc/backup.key'),
  });
  expect(readFileSync(at('etc/etcd-password'), 'utf8')).toBe('sesame');
  const modes = ['env', 'backup.key'].map((name) => statSync(at(`etc/${name}`)).mode & 0o777);
  expect(modes).toEqual([0o600, 0o640]);
});

test('S34: a repeated setup never replaces the key', async () => {
  const { at, setUp } = machine();
  await setUp();
  const key = readFileSync(at('etc/backup.key'));
  await expect(setUp()).rejects.toThrow('already set up');
  rmSync(at('etc/env'));
  writeFileSync(at('other.key'), Buffer.alloc(32, 1), { mode: 0o600 });
  const outcome = await setUp('--snapshot-encryption-key-file', at('other.key')).catch(String);
  expect(outcome).toEqual(expect.stringContaining('is another key'));
  await setUp();
  expect(readFileSync(at('etc/backup.key'))).toEqual(key);
});

test('S34: an outdated key is refused, although it opens the older backups', async () => {
  const { at, setUp } = machine();
  await setUp();
  const { id } = await keyFromFile(at('etc/backup.key'));
  const store = await storeOf(
    [taken(0, 'oak', 10, { encryptionKeyId: id }), {}],
    [taken(9, 'oak', 20, { encryptionKeyId: 'f'.repeat(id.length) }), {}],
  );
  rmSync(at('etc/env'));
  await expect(setUp(`--snapshot-backup-url=file://${store}`)).rejects.toThrow('need the key fff');
});

test('no key is created if encryption is turned off', async () => {
  const { at, setUp } = machine();
  await setUp('--snapshot-encryption=false');
  expect(readdirSync(at('etc'))).toEqual(['env']);
});

test("a directory that the service's user cannot write to is refused", async () => {
  const { at, flags } = machine();
  const setUp = () => setUpServiceIn(at('etc'), flags, process.getuid?.() ? undefined : 'nobody');
  chmodSync(at('.'), 0o755);
  chmodSync(at('store'), 0o555);
  await expect(setUp()).rejects.toThrow(`cannot write to the directory ${at('store')}`);
  expect(existsSync(at('etc'))).toBe(false);
});
