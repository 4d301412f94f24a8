import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFile, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { callE2d, callE2dJson } from '../../support/call-e2d.ts';
import { type EtcdCluster, startEtcdCluster } from '../../support/etcd-launcher.ts';
import { storeLikeEtcdManager } from '../../support/foreign-backup.ts';
import { type S3Server, startS3Server } from '../../support/s3-server/s3-server.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = temporaryDirectory('snapshot-cli');
let cluster: EtcdCluster;
/** The flags that select the running etcd. */
let nodeFlags: readonly string[];
let storeCount = 0;
/** The flags that select the backup store, which is new and empty for each test. */
let storeFlags: readonly string[];
let storeDir: string;

function etcdctl(...args: readonly string[]): string {
  const tool = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', 'etcdctl');
  const endpoints = cluster.clientUrls.join(',');
  return spawnSync(tool, ['--endpoints', endpoints, ...args], { encoding: 'utf8' }).stdout;
}

const put = (key: string, value: string) => etcdctl('put', key, value);
const lineage = 'oak';

beforeAll(async () => {
  cluster = await startEtcdCluster(1);
  const { host, hostname } = new URL(cluster.member(0).clientUrl);
  nodeFlags = ['--host', hostname, '--client-addr', host];
  put('/_e2d/cluster', JSON.stringify({ lineage, requiredSize: 1 }));
  for (let key = 0; key < 20; key += 1) put(`key-${key}`, 'v'.repeat(100));
});
afterAll(async () => {
  await cluster.stop();
});
beforeEach(async () => {
  storeCount += 1;
  storeDir = join(directory, `store-${storeCount}`);
  await mkdir(storeDir);
  storeFlags = ['--snapshot-backup-url', `file://${storeDir}`];
});

interface Saved {
  readonly id: string;
  readonly revision: number;
  readonly content: { readonly sizeBytes: number; readonly sha256: string };
}

async function save(...flags: readonly string[]): Promise<Saved> {
  const { record } = await callE2dJson('snapshot', 'save', ...nodeFlags, ...storeFlags, ...flags);
  return record as Saved;
}

describe('e2d snapshot save', () => {
  test('saves a snapshot to the backup store and prints its ID', async () => {
    const { exit, out, err } = await callE2d('snapshot', 'save', ...nodeFlags, ...storeFlags);
    expect({ exit, err }).toEqual({ exit: 0, err: '' });
    const [id = ''] = await readdir(storeDir);
    expect(out).toMatch(`Saved snapshot ${id} to file://${storeDir}\n  revision `);
    expect(out).toMatch(/ of lineage oak, .* \(.* stored\), in \d+\.\d s\n$/);
  });

  test('creates a missing directory only if it is given with --to', async () => {
    const to = join(directory, 'named');
    const missing = ['--snapshot-backup-url', `file://${join(directory, 'missing')}`];
    expect(await callE2d('snapshot', 'save', ...nodeFlags, '--to', `file://${to}`)).toMatchObject({
      exit: 0,
    });
    expect(await readdir(to)).toHaveLength(1);
    expect(await callE2d('snapshot', 'save', ...nodeFlags, ...missing)).toMatchObject({
      exit: 1,
      err: expect.stringContaining('e2d does not create it automatically'),
    });
  });

  test('saves a cluster without a lineage to a file, but not to the backup store', async () => {
    const other = await startEtcdCluster(1);
    try {
      const { host, hostname } = new URL(other.member(0).clientUrl);
      const flags = ['--host', hostname, '--client-addr', host];
      const refused = await callE2d('snapshot', 'save', ...flags, ...storeFlags);
      expect(refused).toMatchObject({ exit: 1, out: '' });
      expect(refused.err).toMatch(
        /has no e2d cluster record.*\(S6\)\.\nSave it to a file with --output/,
      );
      expect(await readdir(storeDir)).toEqual([]);
      const output = join(directory, 'unknown.db');
      expect(await callE2d('snapshot', 'save', ...flags, '--output', output)).toMatchObject({
        exit: 0,
      });
    } finally {
      await other.stop();
    }
  });

  test('reports an unreachable etcd', async () => {
    const flags = ['--host', '127.0.0.1', '--client-addr', '127.0.0.1:1'];
    const { exit, err } = await callE2d('snapshot', 'save', ...flags, ...storeFlags);
    expect(exit).toBe(1);
    expect(err).toMatch(/^e2d: The etcd request failed: .*(refused|REFUSED)/);
  });

  test('warns that a file is not encrypted if the options ask for encryption', async () => {
    const key = join(directory, 'ignored.key');
    await writeFile(key, Buffer.alloc(32, 1), { mode: 0o600 });
    const args = ['snapshot', 'save', ...nodeFlags, '--output', join(directory, 'warned.db')];
    expect((await callE2d(...args)).err).not.toContain('encrypted');
    expect(await callE2d(...args, '--snapshot-encryption-key-file', key)).toMatchObject({
      exit: 0,
      err: expect.stringMatching(/Warning: The file will NOT be encrypted.*--to file:/s),
    });
  });

  test('writes plain and compressed files that standard tools can read', async () => {
    const plain = join(directory, 'plain.db');
    const compressed = join(directory, 'packed.db.gz');
    for (const file of [plain, compressed])
      await callE2d('snapshot', 'save', ...nodeFlags, '--output', file);
    const decompressed = join(directory, 'unpacked.db');
    await writeFile(
      decompressed,
      spawnSync('gunzip', ['-c', compressed], { maxBuffer: 2 ** 26 }).stdout,
    );
    const tool = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', 'etcdutl');
    for (const file of [plain, decompressed]) {
      const { stdout } = spawnSync(tool, ['snapshot', 'status', file, '-w', 'json']);
      expect(JSON.parse(String(stdout))).toMatchObject({ revision: currentRevision() });
      const into = ['--data-dir', `${file}.restored`];
      expect(spawnSync(tool, ['snapshot', 'restore', file, ...into]).status).toBe(0);
    }
  });

  test('rotates only the files that match its own naming pattern', async () => {
    const backups = join(directory, 'backups');
    await mkdir(backups);
    const unrelatedFiles = ['etcd-20200101-000000.backup.old', 'etcd-mine.backup', 'notes'];
    for (const name of unrelatedFiles) await writeFile(join(backups, name), '');
    for (const name of ['etcd-20200101-000000.backup', 'etcd-20200102-000000.backup']) {
      await writeFile(join(backups, name), '');
    }
    const flags = ['--output', backups, '--max-backups', '2'];
    const { out, exit } = await callE2d('snapshot', 'save', ...nodeFlags, ...flags);
    expect(exit).toBe(0);
    expect(out).toMatch(
      /^created backup (etcd-\d{8}-\d{6}\.backup)\nremoved etcd-20200101-000000\.backup\n$/,
    );
    const left = (await readdir(backups)).filter((name) => !unrelatedFiles.includes(name)).sort();
    expect(left).toEqual(['etcd-20200102-000000.backup', out.split(/\s/)[2]]);
    expect(await readdir(backups)).toEqual(expect.arrayContaining(unrelatedFiles));
  });
});

describe('a stored snapshot', () => {
  test('is listed, and shown in full', async () => {
    const { id, revision } = await save('--snapshot-compression');
    await mkdir(join(storeDir, '2020-01-01T00:00:00Z-000001'));
    await writeFile(join(storeDir, '2020-01-01T00:00:00Z-000001', '_etcd_backup.meta'), '{}');
    const listed = await callE2d('snapshot', 'list', ...storeFlags);
    expect(listed.exit).toBe(0);
    expect(listed.out).toMatch(/^ID +TAKEN +AGE +REVISION +SIZE +LINEAGE +ETCD +TESTED +ENC/);
    expect(listed.out).toMatch(new RegExp(`^${id} .* ${revision} .* oak .* - +no +request$`, 'm'));
    expect(listed.err).toMatch(/^Warning: Ignoring snapshot 2020-01-01T00:00:00Z-000001: /);
    const data = ['--data-dir', join(directory, 'no-node')];
    const shown = await callE2d('snapshot', 'show', 'latest', ...storeFlags, ...data);
    expect(shown).toMatchObject({ exit: 0, err: listed.err });
    expect(shown.out).toMatch(new RegExp(`^id +${id}$`, 'm'));
    expect(shown.out).toMatch(/^digest +recorded/m);
    expect(shown.out).toMatch(
      /^auto-restore +Yes, this is the first choice\. It belongs to .*lineage oak/m,
    );
  });

  test('can be downloaded as a file for etcdutl, or as stored', async () => {
    const { id, content } = await save('--snapshot-compression');
    const [file, raw] = [join(directory, 'got.db'), join(directory, 'got.gz')];
    const got = await callE2d('snapshot', 'get', id.slice(0, -2), '--output', file, ...storeFlags);
    expect(got).toMatchObject({ exit: 0, err: '' });
    expect(got.out).toContain(`SHA-256 ${content.sha256}\n  to restore it: etcdutl snapshot`);
    expect((await stat(file)).size).toBe(content.sizeBytes);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    await callE2d('snapshot', 'get', id, '--as-stored', '--output', raw, ...storeFlags);
    expect(await readFile(raw)).toEqual(await readFile(join(storeDir, id, 'etcd.backup.gz')));
  });

  test('leaves no partial file if it is corrupt', async () => {
    const { id } = await save();
    await appendFile(join(storeDir, id, 'etcd.backup.gz'), 'x');
    const file = join(directory, 'damaged.db');
    for (const flags of [[], ['--as-stored']]) {
      const got = await callE2d('snapshot', 'get', id, '--output', file, ...flags, ...storeFlags);
      expect(got).toMatchObject({ exit: 1, out: '' });
    }
    expect((await readdir(directory)).filter((name) => name.includes('damaged'))).toEqual([]);
  });

  test('is verified against its checksum', async () => {
    const [first, second] = [await save(), await save()];
    const { exit, out } = await callE2d('snapshot', 'verify', '--all', ...storeFlags);
    expect({ exit, lines: out.match(/^ok /gm)?.length }).toEqual({ exit: 0, lines: 2 });
    const path = join(storeDir, first.id, 'etcd.backup.gz');
    const bytes = await readFile(path);
    bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] ?? 0) ^ 1;
    await writeFile(path, bytes);
    const again = await callE2d('snapshot', 'verify', '--all', ...storeFlags);
    expect(again.exit).toBe(1);
    expect(again.out).toMatch(new RegExp(`^BAD +${first.id} .*SHA-256`, 'm'));
    expect(again.out).toMatch(new RegExp(`^ok +${second.id} `, 'm'));
  });

  test('of another tool is verified to be an etcd database', async () => {
    const verify = async (content: Uint8Array) =>
      callE2d('snapshot', 'verify', ...(await storeLikeEtcdManager(storeDir, content)));
    const file = join(directory, 'foreign.db');
    etcdctl('snapshot', 'save', file);
    const database = (await readFile(file)).subarray(0, -32);
    expect(await verify(database)).toMatchObject({ exit: 0 });
    const otherBuckets = database.toString('latin1').replaceAll('meta', 'mesa');
    for (const content of [
      randomBytes(4_096),
      Buffer.alloc(0),
      Buffer.from(otherBuckets, 'latin1'),
    ])
      expect(await verify(content)).toMatchObject({ exit: 1, out: expect.stringMatching(/^BAD /) });
  });

  test('is verified to be recent, with --max-age', async () => {
    const verify = (age: string, ...flags: string[]) =>
      callE2d('snapshot', 'verify', '--max-age', age, ...flags, ...storeFlags);
    const empty = 'Backup: UNHEALTHY, the backup store has no snapshots\n';
    expect(await verify('1h')).toEqual({ exit: 1, out: empty, err: '' });
    await save();
    const recent = await verify('1h', '--lineage', lineage);
    expect(recent.exit).toBe(0);
    expect(recent.out).toMatch(/^ok .*\nBackup: healthy, .*\n.* look alike\n$/);
    const old = await verify('1ms', '--json');
    expect(old.exit).toBe(1);
    expect(JSON.parse(old.out)).toMatchObject({
      verdicts: [{ sound: true }],
      backup: { healthy: false, clusters: [{ lineage, hasChangeLog: false }] },
    });
  });

  test('is restore-tested, and the result is stored with it', async () => {
    const { id } = await save();
    const workDir = join(directory, 'proofs');
    const flags = ['--restore', '--work-dir', workDir, ...storeFlags];
    const { exit, out } = await callE2d('snapshot', 'verify', ...flags);
    expect(exit).toBe(0);
    expect(out).toMatch(
      new RegExp(`^ok +${id} \\(\\d+\\.\\d s\\) .* verified up to revision \\d+\\.\n$`),
    );
    expect(await readdir(workDir)).toEqual([]);
    expect(await readdir(join(storeDir, id))).toContainEqual(expect.stringMatching(/^e2d\.proof-/));
    const { entries } = await callE2dJson('snapshot', 'list', ...storeFlags);
    expect(entries).toMatchObject([{ id, proof: { outcome: 'proven' } }]);
  });

  test('is encrypted on request, and then requires the key', async () => {
    const key = join(directory, 'snapshot.key');
    await writeFile(key, Buffer.alloc(32, 7));
    const withKey = ['--snapshot-encryption-key-file', key];
    const { id } = await save(...withKey);
    const file = join(directory, 'decrypted.db');
    const get = ['snapshot', 'get', id, '--output', file, ...storeFlags];
    expect(await callE2d(...get)).toMatchObject({
      exit: 1,
      err: expect.stringContaining('no key was provided'),
    });
    expect(await callE2d(...get, ...withKey)).toMatchObject({ exit: 0 });
    const verify = ['snapshot', 'verify', ...storeFlags];
    expect(await callE2d(...verify)).toMatchObject({
      exit: 0,
      out: expect.stringContaining('pass its key'),
    });
    expect((await callE2d(...verify, ...withKey)).out).toContain('It is an etcd database.');
    const unencrypted = await callE2d('snapshot', 'save', ...nodeFlags, ...storeFlags);
    expect(unencrypted).toMatchObject({ exit: 1, out: '' });
    expect(unencrypted.err).toContain(
      `Refusing to store an unencrypted backup (rule S34): snapshot ${id} is encrypted`,
    );
    expect(await readdir(storeDir)).toEqual([id]);
    expect(await save('--snapshot-encryption=false')).toMatchObject({ encryptionKeyId: null });
  });
});

describe('removing snapshots', () => {
  test('prune applies the retention policy only to the selected lineage', async () => {
    const records = [await save(), await save(), await save()];
    const keepOne = ['--snapshot-keep-count', '1'];
    const dry = await callE2d(
      'snapshot',
      'prune',
      '--dry-run',
      ...nodeFlags,
      ...storeFlags,
      ...keepOne,
    );
    expect(dry.exit).toBe(0);
    expect(dry.out.match(/ would remove +Only the newest snapshot is kept/g)).toHaveLength(2);
    expect(await readdir(storeDir)).toHaveLength(3);
    const foreign = ['prune', '--lineage', 'fir', ...storeFlags, ...keepOne];
    expect((await callE2d('snapshot', ...foreign)).out).toContain('no snapshots of lineage fir');
    expect(await readdir(storeDir)).toHaveLength(3);
    const pruned = await callE2dJson('snapshot', 'prune', ...nodeFlags, ...storeFlags, ...keepOne);
    expect(pruned).toMatchObject({ lineage, dryRun: false, failed: [] });
    const newest = records.map(({ id }) => id).sort();
    expect(newest).toEqual(expect.arrayContaining(await readdir(storeDir)));
    expect(await readdir(storeDir)).toHaveLength(1);
  });

  test('delete requires confirmation, and --force for the newest snapshot of a lineage', async () => {
    const ids = [(await save()).id, (await save()).id, (await save()).id];
    const { entries } = await callE2dJson('snapshot', 'list', ...storeFlags);
    const listed = (entries as { id: string; record: Saved }[]).map(({ id }) => id);
    const [best = '', other = ''] = listed;
    const unconfirmed = await callE2d('snapshot', 'delete', other, ...storeFlags);
    expect(unconfirmed).toMatchObject({ exit: 2, out: '' });
    expect(unconfirmed.err).toMatch(
      /Will be permanently removed from file:.*:\n.*\n.*without a terminal/,
    );
    const refused = await callE2d('snapshot', 'delete', other, best, '--yes', ...storeFlags);
    expect(refused).toMatchObject({ exit: 1, out: '' });
    expect(refused.err).toContain(
      `because ${best} must be kept (S6): Newest snapshot of its lineage.`,
    );
    expect(await readdir(storeDir)).toHaveLength(ids.length);
    const deleted = await callE2d('snapshot', 'delete', other, '--yes', ...storeFlags);
    expect(deleted).toEqual({ exit: 0, out: `removed ${other}\n`, err: '' });
    expect(await readdir(storeDir)).not.toContain(other);
    expect(
      (await callE2d('snapshot', 'delete', best, '--yes', '--force', ...storeFlags)).exit,
    ).toBe(0);
  });
});

describe('bad usage', () => {
  test.each([
    [['list'], /^e2d: No backup store is configured\.\n/],
    [['get', 'latest', '--snapshot-backup-url', 'file:///x'], /^e2d: --output FILE is required/],
    [['save', '--to', 'file:///x', '--output', 'y'], /^e2d: Pass --to or --output, not both/],
    [['save', '--max-backups', '2'], /^e2d: --max-backups requires --output DIRECTORY/],
    [['verify', 'x', '--all'], /^e2d: Pass a snapshot ID or --all, not both/],
    [['delete', 'latest', '--yes'], /^e2d: Cannot delete "latest", because it can change/],
    [['restore', './nothing', '--etcd-version', '9'], /^e2d: --etcd-version "9" must be/],
  ])('%j exits with 2', async (args, message) => {
    const { exit, err, out } = await callE2d('snapshot', ...args);
    expect({ exit, out }).toEqual({ exit: 2, out: '' });
    expect(err).toMatch(message);
  });

  test('get refuses a directory as its output before it looks for a snapshot', async () => {
    const args = ['get', 'none', '--output', directory, ...storeFlags];
    expect(await callE2d('snapshot', ...args)).toMatchObject({
      exit: 1,
      err: expect.stringContaining(`Cannot write ${directory}: it is a directory.`),
    });
  });

  test('an unknown ID exits with 2 and suggests a similar one', async () => {
    const { id } = await save();
    const { exit, err } = await callE2d('snapshot', 'show', `${id.slice(0, -3)}xyz`, ...storeFlags);
    expect(exit).toBe(2);
    expect(err).toContain(`Did you mean ${id}?`);
  });
});

describe('a bucket', () => {
  const credentials = { accessKeyId: 'key-id', secretAccessKey: 'hidden-secret' };
  let s3: S3Server;
  beforeAll(async () => {
    s3 = await startS3Server({ buckets: ['backups'], credentials: [credentials] });
  });
  afterAll(() => s3.close());

  test('works like a directory, and its secret key is never printed', async () => {
    const flags = [
      ...['--snapshot-backup-url', 's3://backups/etcd', '--s3-endpoint', s3.url],
      ...['--aws-access-key', credentials.accessKeyId],
      ...['--aws-secret-key', credentials.secretAccessKey],
    ];
    const saved = await callE2d('snapshot', 'save', ...nodeFlags, ...flags);
    expect(saved).toMatchObject({ exit: 0, err: '' });
    const { entries } = await callE2dJson('snapshot', 'list', ...flags);
    expect(entries).toMatchObject([{ kind: 'e2d', record: { lineage } }]);
    expect((await callE2d('snapshot', 'verify', ...flags)).exit).toBe(0);
    s3.faults.add({ status: 403 });
    const denied = await callE2d('snapshot', 'list', ...flags);
    expect(denied).toMatchObject({ exit: 1, out: '' });
    expect(saved.out + denied.err).not.toContain(credentials.secretAccessKey);
  });
});

function currentRevision(): number {
  return JSON.parse(etcdctl('get', 'key-0', '-w', 'json')).header.revision;
}
