import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { OpenStore } from '../../../../src/adapters/object-stores/object-store.ts';
import { openStore } from '../../../../src/adapters/object-stores/open-store.ts';
import { addNodeFlags } from '../../../../src/cli/advice/node-flags.ts';
import { commands } from '../../../../src/cli/commands.ts';
import { Catalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import { Role, statementsSchema } from '../../../support/aws/policy.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { startS3Server } from '../../../support/s3-server/s3-server.ts';
import { bodyOf, bounds, contentOf, KEY, noSettings } from './s3-fixture.ts';

const timeOf = (second: number) => `2020-01-01T10:00:0${second}Z`;
const urlAt = (second: number) => `s3://backups/e2d?as-of=${timeOf(second)}`;

function documentedRole(): Role {
  const page = readFileSync('docs/backup/stolen-credentials.md', 'utf8');
  const [, policy = ''] = /```json\n(.*?)```/s.exec(page.replaceAll('BUCKET', 'backups')) ?? [];
  return new Role(statementsSchema.parse(JSON.parse(policy).Statement));
}

/** Starts a bucket that enforces the policy in the docs. */
async function start({ isVersioned = true } = {}) {
  let now = new Date();
  const role = documentedRole();
  const server = await startS3Server({
    buckets: ['backups'],
    credentials: [{ accessKeyId: KEY.id, secretAccessKey: KEY.secret }],
    now: () => now,
    authorize: role.authorizeS3,
  });
  onTestFinished(() => server.close());
  if (isVersioned) server.enableVersioning('backups');
  /** Writes objects in that second, and deletes those that are null. */
  const at = async (second: number, changes: Record<string, string | null>, root = 'e2d/') => {
    now = new Date(timeOf(second));
    for (const [key, text] of Object.entries(changes)) {
      if (text === null) server.remove('backups', root + key);
      else await server.write('backups', root + key, text);
    }
  };
  const open = async (url: string) => {
    const s3 = { ...noSettings, endpoint: server.url, accessKey: KEY, region: 'eu-central-1' };
    const store = await openStore(url, { s3 });
    onTestFinished(() => store.objects.close());
    return store;
  };
  const access = [
    ...['--s3-endpoint', server.url, '--s3-region', 'eu-central-1'],
    ...['--aws-access-key', KEY.id, '--aws-secret-key', KEY.secret],
  ];
  const call = (command: string, url: string, flag = '--snapshot-backup-url') =>
    callE2d(...command.split(' '), flag, url, ...access);
  return { server, role, at, open, call };
}

async function contentsOf({ objects }: OpenStore): Promise<Record<string, string>> {
  const contents: Record<string, string> = {};
  for (const { key, sizeBytes } of await objects.list('', bounds())) {
    contents[key] = String(await contentOf(await objects.read(key, bounds())));
    expect(contents[key]).toHaveLength(sizeBytes);
  }
  return contents;
}

test.each([1, 3, 1000])('each second is read as it began, in pages of %i', async (pageSize) => {
  const { server, at, open } = await start({ isVersioned: false });
  await at(0, { old: 'null version' });
  server.enableVersioning('backups');
  await at(1, { pruned: 'p', twice: 'first', probe: 'x', back: 'first' });
  await at(1, { twice: 'second', probe: null, back: null });
  await at(1, { back: 'again' });
  await at(2, { pruned: null });
  await at(3, { old: 'forged', twice: null, back: null, planted: 'forged' });
  server.faults.pageSize = pageSize;
  const kept = { old: 'null version', twice: 'second', back: 'again' };
  expect(await contentsOf(await open(urlAt(1)))).toEqual({ old: 'null version' });
  expect(await contentsOf(await open(urlAt(2)))).toEqual({ ...kept, pruned: 'p' });
  expect(await contentsOf(await open(urlAt(3)))).toEqual(kept);
  expect(await contentsOf(await open(urlAt(4)))).toEqual({ old: 'forged', planted: 'forged' });
});

test('versions are listed once, and nothing is written', async () => {
  const { server, at, open } = await start();
  await at(1, { 'a/1': '1', 'a/2': '2', 'b/1': '3' });
  await at(2, { planted: 'x' });
  const { objects, past } = await open(urlAt(2));
  expect(await objects.list('a/', { ...bounds(), after: 'a/1' })).toMatchObject([{ key: 'a/2' }]);
  expect(await objects.list('', { ...bounds(), except: 'a/' })).toMatchObject([{ key: 'b/1' }]);
  await expect(objects.read('planted', bounds())).rejects.toThrow('not found');
  await expect(objects.create('c', bodyOf('x'), bounds())).rejects.toThrow('read-only');
  await expect(objects.replace('control/c', 'x', bounds())).rejects.toThrow('read-only');
  await expect(objects.remove('a/1', bounds())).rejects.toThrow('read-only');
  const again = await past?.reopen();
  expect(await again?.objects.list('', bounds())).toHaveLength(3);
  again?.objects.close();
  // One listing is of the prefix, and one of the key of the original e2d.
  expect(server.requests).toHaveLength(2);
});

test('an interrupted download of a single file continues in the same version', async () => {
  const { server, at, open } = await start();
  await at(1, { 'one.db': 'a'.repeat(200_000), 'one.db.old': 'other' });
  await at(2, { 'one.db': 'b'.repeat(200_000) });
  server.faults.add({ operation: 'GetObject', cutDownloadAfterBytes: 100_000, times: 1 });
  const file = await (await open(`s3://backups/e2d/one.db?as-of=${timeOf(2)}`)).single(bounds());
  expect(String(file && (await contentOf(await file.read(bounds()))))).toBe('a'.repeat(200_000));
});

test('a listing warns of expired versions, and S1: is never partial', async () => {
  const { server, at, open } = await start();
  await at(1, { a: 'x', b: 'x' });
  const [expired] = server.versions('backups');
  await at(3, { a: null, b: null, later: 'x' });
  await at(4, { later: null });
  server.removeVersion('backups', expired ?? expect.fail());
  const catalogue = new Catalogue(await open(urlAt(2)));
  server.faults.pageSize = 1;
  const undo = server.faults.add({ operation: 'ListObjectVersions', skip: 3, status: 403 });
  await expect(catalogue.list(bounds())).rejects.toThrow('s3:ListBucketVersions');
  undo();
  const { problems } = await catalogue.list(bounds());
  expect(problems).toEqual([expect.stringContaining('such as "e2d/a" (1 in all)')]);
});

test('a denied version names its permission, and does not count as missing', async () => {
  const { role, at, open } = await start();
  await at(1, { a: 'x' });
  await at(2, { a: null });
  role.revoked.add('s3:GetObjectVersion');
  await expect(contentsOf(await open(urlAt(2)))).rejects.toThrow(
    's3:GetObjectVersion on arn:aws:s3:::backups/e2d/a',
  );
});

test('the documented policy is enough for a node, and cannot destroy versions', async () => {
  const { role, call } = await start();
  expect(await call('snapshot check-store', 's3://backups/e2d')).toMatchObject({ exit: 0 });
  // On MinIO, s3:DeleteObject includes this action unless it is denied.
  expect(role.effectsOn('s3:DeleteObjectVersion', 'arn:aws:s3:::backups/e2d/a')).toEqual(['Deny']);
  for (const action of ['PutBucketVersioning', 'PutLifecycleConfiguration', 'PutBucketPolicy'])
    expect(role.allows(`s3:${action}`, 'arn:aws:s3:::backups')).toBe(false);
});

const refusal = (text: string) => ({ exit: 2, err: expect.stringContaining(text) });

test('a time or a bucket that cannot be read exits with 2', async () => {
  const { server, at, call } = await start({ isVersioned: false });
  const list = (url: string) => call('snapshot list', url);
  await at(2, { a: 'x' });
  expect(await list(urlAt(3))).toMatchObject(refusal('has no object versions'));
  server.enableVersioning('backups');
  await at(3, { a: null });
  expect(await list(urlAt(1))).toMatchObject(refusal(`oldest version is from ${timeOf(2)}`));
  expect(await list(urlAt(1).replace('2020', '2999'))).toMatchObject(refusal('in the future'));
  for (const time of ['', '10m', '2020-01-01T10:00:00', '2020-02-30T10:00:00Z'])
    expect(await list(`s3://backups?as-of=${time}`)).toMatchObject(refusal('invalid time'));
  expect(await list(`file:///backups?as-of=${timeOf(1)}`)).toMatchObject(refusal('needs an S3'));
  server.faults.add({ operation: 'ListObjectVersions', status: 501 });
  expect(await list(urlAt(3))).toMatchObject(refusal('has no object versions'));
});

test.each([
  ['snapshot save', undefined],
  ['snapshot save', '--to'],
  ['snapshot prune', undefined],
  ['snapshot delete 2020-01-01T10:00:00Z-000001', undefined],
  ['snapshot check-store', undefined],
  ['restore latest', undefined],
  ['recover', undefined],
  ['backup', undefined],
])('e2d %s refuses the past before it sends a request', async (command, flag) => {
  const { server, call } = await start();
  expect(await call(command, urlAt(1), flag)).toMatchObject(refusal('is read-only'));
  expect(server.requests).toEqual([]);
});

test('a suggested command keeps the time, in quotes', () => {
  const given = [{ option: 'snapshot-backup-url', origin: 'a flag', text: urlAt(1) }];
  const caller = { commands, flags: { given, problems: [], warnings: [] } };
  const advice = addNodeFlags('Run "e2d snapshot list" or "e2d run".', caller, {});
  expect(advice).toBe(`Run "e2d snapshot list --snapshot-backup-url '${urlAt(1)}'" or "e2d run".`);
  expect(addNodeFlags(advice, caller, {})).toBe(advice);
});
