import { expect, test } from 'vitest';
import { backupCommand } from '../../../../src/cli/backup/command.ts';
import { externalEtcdOf } from '../../../../src/cli/backup/external-etcd.ts';
import { parseInvocation } from '../../../../src/cli/run-cli.ts';
import { readFiles } from '../../../architecture/project-files.ts';

function etcdFor(env: Readonly<Record<string, string>>, args: readonly string[] = [], values = {}) {
  const settings = { values, environment: { env, cwd: '/' } };
  const invocation = { command: backupCommand, ...parseInvocation(backupCommand, args) };
  return externalEtcdOf(invocation as never, settings as never);
}

test('the flag wins over ETCDCTL_ENDPOINTS, and certificates imply TLS', () => {
  const env = { ETCDCTL_ENDPOINTS: 'a,http://b:1/' };
  expect(etcdFor(env).urls).toEqual(['http://a:2379', 'http://b:1']);
  expect(etcdFor({ ...env, ETCDCTL_CACERT: 'ca.crt' }).urls[0]).toBe('https://a:2379');
  expect(etcdFor(env, ['--etcd-endpoints', 'c:2']).urls).toEqual(['http://c:2']);
});

test('S20: an endpoint with a password is refused, and not repeated', () => {
  expect(() => etcdFor({ ETCDCTL_ENDPOINTS: 'https://root:secret@a' })).toThrow(
    /^(?!.*secret).*must be client URLs/s,
  );
});

test.each([
  [{ ETCDCTL_USER: 'root:a:b' }, 'a:b'],
  [{ ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: 'c' }, 'c'],
])('logs in with %o', async (env, password) => {
  const { login } = await etcdFor({ ETCDCTL_ENDPOINTS: 'a', ...env }).credentials();
  expect([login?.user, login?.password?.()]).toEqual(['root', password]);
});

test('a user without a password is told about both ways to give one', () => {
  expect(() => etcdFor({ ETCDCTL_ENDPOINTS: 'a', ETCDCTL_USER: 'root' })).toThrow(
    '--etcd-password-file or ETCDCTL_PASSWORD',
  );
});

test('a file that is no certificate is named before any connection', async () => {
  const file = import.meta.filename;
  const etcd = etcdFor({ ETCDCTL_ENDPOINTS: 'a', ETCDCTL_CERT: file, ETCDCTL_KEY: file });
  await expect(etcd.credentials()).rejects.toThrow(`Cannot use the certificate ${file}`);
});

test("etcdctl's name for a flag suggests e2d's", () => {
  const { problems } = parseInvocation(backupCommand, ['--endpoints', 'a']).flags;
  expect(problems.join()).toContain('Did you mean --etcd-endpoints?');
});

test('no other code reads these variables, so they redirect no other command', () => {
  const readers = readFiles(/^src\/.*\.ts$/).filter(({ text }) => /env\[.ETCDCTL_/.test(text));
  expect(readers.map(({ path }) => path)).toEqual(['src/cli/backup/external-etcd.ts']);
});
