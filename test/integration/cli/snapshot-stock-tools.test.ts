import { spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { copyFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { callE2dJson } from '../../support/call-e2d.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { startEtcdCluster } from '../../support/etcd-launcher.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { databaseOf, keyOf, packed } from '../../unit/cluster/backup/formats/samples.ts';

/** Operators rely on this page in an emergency, so these tests run its commands as printed. */
const page = resolve(import.meta.dirname, '../../../docs/restore/without-e2d.md');
const goE2dSnapshots = resolve(import.meta.dirname, '../../fixtures/e2d-go-snapshots');
const directory = temporaryDirectory('stock-tools');
const binDir = process.env['E2D_ETCD_BIN_DIR'] ?? '';
const [caKey, ecdsaKey] = [join(directory, 'ca.key'), join(directory, 'curve.key')];
const keyFile = join(directory, 'raw.key');
const forms = {
  stored: ['--snapshot-compression=false'],
  compressed: [],
  'encrypted with the key of the CA': ['--snapshot-encryption', '--ca-key', caKey],
  'encrypted with the ECDSA key of the CA': ['--snapshot-encryption', '--ca-key', ecdsaKey],
  'encrypted with a key of its own': ['--snapshot-encryption-key-file', keyFile],
};
type Form = keyof typeof forms;
const saved = new Map<string, string>();

beforeAll(async () => {
  await writeFile(caKey, new CertificateAuthority().key);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  await writeFile(ecdsaKey, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  await writeFile(keyFile, Buffer.alloc(32, 9));
  const cluster = await startEtcdCluster(1);
  try {
    const { clientUrl } = cluster.member(0);
    const put = (...pair: readonly string[]) =>
      spawnSync(join(binDir, 'etcdctl'), ['--endpoints', clientUrl, 'put', ...pair]);
    put('/_e2d/cluster', '{"lineage":"oak","requiredSize":1}');
    put('/app', 'precious');
    const { host, hostname } = new URL(clientUrl);
    for (const [form, flags] of Object.entries(forms)) {
      const to = join(directory, form.replaceAll(' ', '-'));
      const nodeFlags = ['--host', hostname, '--client-addr', host];
      const response = await callE2dJson(
        'snapshot',
        'save',
        ...nodeFlags,
        '--to',
        `file://${to}`,
        ...flags,
      );
      const { id } = response['record'] as { id: string };
      saved.set(form, join(to, id));
    }
  } finally {
    await cluster.stop();
  }
});

/** Returns the first fenced code block that contains `begin`. */
async function findCodeBlock(needle: string): Promise<string> {
  const blocks = (await readFile(page, 'utf8')).matchAll(/^```\w*\n(.*?)^```$/gms);
  const found = [...blocks].map(([, text = '']) => text).find((text) => text.includes(needle));
  if (found === undefined) throw new Error(`${page} has no block with "${needle}"`);
  return found;
}

/** Creates a directory with only the data and its record, as if downloaded from a bucket. */
async function downloadSnapshot(form: Form): Promise<string> {
  const from = saved.get(form) ?? '';
  const workDir = mkdtempSync(join(directory, 'work-'));
  for (const name of ['etcd.backup.gz', 'e2d.json'])
    await copyFile(join(from, name), join(workDir, name));
  return workDir;
}

function shell(script: string, cwd: string): string {
  const path = `${binDir}:${process.env['PATH']}`;
  const options = { cwd, env: { PATH: path }, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync('bash', ['--norc', '-euc', script], options);
  if (status !== 0) throw new Error(`${stderr}${stdout}`);
  return stdout;
}

/** Checks that the restored database file contains the test value. */
function expectRestored(workDir: string): void {
  const keys = shell(
    'strings -a restored/member/snap/db 2>/dev/null || cat restored/member/snap/db',
    workDir,
  );
  expect(keys).toContain('precious');
}

describe('restoring with only the bucket, the key and standard tools', () => {
  test.each(['stored', 'compressed'] as const)('a snapshot that is %s', async (form) => {
    const workDir = await downloadSnapshot(form);
    shell(await findCodeBlock('etcd.backup.gz > etcd.db'), workDir);
    expectRestored(workDir);
  });

  test.each([
    ['encrypted with the key of the CA', caKey],
    ['encrypted with the ECDSA key of the CA', ecdsaKey],
  ])('a snapshot that is %s, using openssl', async (form, key) => {
    const workDir = await downloadSnapshot(form);
    const script = await findCodeBlock('# encrypted, with openssl');
    await copyFile(key === caKey ? ecdsaKey : caKey, join(workDir, 'ca.key'));
    // An operator's shell continues after an error.
    const failing = `set +e; etcdutl() { echo restoring; }\n${script}true`;
    expect(shell(failing, workDir)).toBe('');
    await copyFile(key, join(workDir, 'ca.key'));
    expect(shell(script, workDir)).toContain('authentic');
    expectRestored(workDir);
  });

  test.each([
    ['encrypted with the key of the CA', caKey],
    ['encrypted with the ECDSA key of the CA', ecdsaKey],
    ['encrypted with a key of its own', keyFile],
  ])('a snapshot that is %s, using the script', async (form, key) => {
    const workDir = await downloadSnapshot(form);
    await writeFile(join(workDir, 'decrypt.mjs'), await findCodeBlock('// decrypt.mjs'));
    const run = (...args: readonly string[]) =>
      spawnSync(process.execPath, ['decrypt.mjs', ...args], { cwd: workDir, encoding: 'utf8' });
    expect(run(key, 'etcd.backup.gz', 'etcd.db')).toMatchObject({ status: 0, stderr: '' });
    shell('etcdutl snapshot restore etcd.db --data-dir restored', workDir);
    expectRestored(workDir);
    const wrong = join(workDir, 'wrong.key');
    await writeFile(wrong, Buffer.alloc(32, 1));
    expect(run(wrong, 'etcd.backup.gz', 'wrong.db').stderr).toContain(
      'the key or the data is wrong',
    );
    expect(run(key, 'etcd.backup.gz').stderr).toContain('Error: usage');
    expect(run('etcd.backup.gz', key, 'wrong.db').stderr).toContain('etcd.backup.gz is neither');
    expect(await readdir(workDir)).not.toContain('undefined.part');
  });

  test.each([
    ['gzip', 'base64', 'utf8'],
    ['none', 'hex', 'utf8'],
    ['gzip', 'hex', 'utf16le'],
  ] as const)(
    'several encrypted chunks with compression %s and a %s key in %s, using the script',
    async (compression, encoding, charset) => {
      const workDir = mkdtempSync(join(directory, 'work-'));
      const content = Buffer.concat([databaseOf(400), randomBytes(2 ** 21)]);
      const { stored } = await packed(content, { compression, key: keyOf(9) });
      await writeFile(join(workDir, 'etcd.backup.gz'), stored);
      await writeFile(join(workDir, 'decrypt.mjs'), await findCodeBlock('// decrypt.mjs'));
      const decryptWith = async (fill: number) => {
        const mark = charset === 'utf16le' ? '\uFEFF' : '';
        const text = `${mark}${keyOf(fill).bytes.toString(encoding)}\n`;
        await writeFile(join(workDir, 'key'), text, charset);
        shell(`'${process.execPath}' decrypt.mjs key etcd.backup.gz etcd.db`, workDir);
      };
      await expect(decryptWith(1)).rejects.toThrow('the key or the data is wrong');
      expect(await readdir(workDir)).not.toContain('etcd.db');
      await decryptWith(9);
      expect((await readFile(join(workDir, 'etcd.db'))).equals(content)).toBe(true);
    },
  );

  test('a snapshot from the first e2d, which has no trailing hash', async () => {
    const workDir = join(directory, 'first-e2d');
    await mkdir(workDir);
    await copyFile(join(goE2dSnapshots, 'gzip'), join(workDir, 'etcd.backup.gz'));
    const script = await findCodeBlock('etcd.backup.gz > etcd.db');
    expect(() => shell(script, workDir)).toThrow(/hash/);
    await rm(join(workDir, 'restored'), { recursive: true, force: true });
    shell(script.replace('etcd.db --data', 'etcd.db --skip-hash-check --data'), workDir);
    expect(await readdir(join(workDir, 'restored', 'member'))).toEqual(['snap', 'wal']);
  });
});
