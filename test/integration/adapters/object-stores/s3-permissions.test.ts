import { describe, expect, test } from 'vitest';
import { Catalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import type { S3Server } from '../../../support/s3-server/s3-server.ts';
import { bodyOf, bounds, mebibytes, start } from './s3-fixture.ts';

const denied = { code: 'E2D_STORE_DENIED' };
const denyReadingBareKey = ({ faults }: S3Server) =>
  faults.add({ key: /^prod\/etcd$/, status: 403 });
const denyListingBareKey = ({ faults }: S3Server) =>
  faults.add({ operation: 'ListObjectsV2', prefix: /^prod\/etcd$/, status: 403 });

describe('a role that is limited to the prefix', () => {
  test('lists the store, and does not ask for the bare key every time', async () => {
    const { server, store } = await start();
    denyReadingBareKey(server);
    denyListingBareKey(server);
    const catalogue = new Catalogue(store);
    expect(await catalogue.list(bounds())).toMatchObject({ entries: [], problems: [] });
    const before = server.requests.length;
    await catalogue.list(bounds());
    expect(server.requests.slice(before)).toMatchObject([
      { operation: 'ListObjectsV2', status: 200 },
      // The store lists no snapshots, so e2d looks behind delete markers.
      { operation: 'ListObjectVersions', status: 200 },
    ]);
  });

  test('S1: does not ignore a single object that it can list but not read', async () => {
    const { server, store } = await start();
    await server.write('backups', 'prod/etcd/other', 'x');
    denyReadingBareKey(server);
    expect(await store.single(bounds())).toBeNull();
    await server.write('backups', 'prod/etcd', 'snapshot');
    await expect(store.single(bounds())).rejects.toMatchObject(denied);
  });

  test('S1: is not confused with a role that has no access, or with bad credentials', async () => {
    const { server, store } = await start();
    const undo = server.faults.add({ status: 403 });
    await expect(store.single(bounds())).rejects.toMatchObject(denied);
    undo();
    server.faults.add({ key: /^prod\/etcd$/, status: 403, code: 'InvalidAccessKeyId' });
    denyListingBareKey(server);
    await expect(store.single(bounds())).rejects.toMatchObject(denied);
  });

  test('finds a single object that it may read but not list', async () => {
    const { server, store } = await start();
    await server.write('backups', 'prod/etcd', 'snapshot');
    denyListingBareKey(server);
    expect(await store.single(bounds())).toMatchObject({ name: 'prod/etcd' });
  });

  test('writes and reads although S3 answers 403 for missing keys', async () => {
    const { server, objects } = await start();
    for (const method of ['HEAD', 'GET']) server.faults.add({ method, key: /new$/, status: 403 });
    await expect(objects.read('new', bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_MISSING',
    });
    await objects.create('new', bodyOf('x'), bounds());
    await expect(objects.read('new', bounds())).rejects.toMatchObject(denied);
  });
});

test('every denial names the action and the resource', async () => {
  const { server, store, objects } = await start();
  await objects.create('it', bodyOf('x'), bounds());
  const bucket = 'arn:aws:s3:::backups';
  const object = `${bucket}/prod/etcd`;
  const large = () => objects.create('large', mebibytes(6), bounds());
  const cases = [
    [
      'ListObjectsV2',
      () => objects.list('a/', bounds()),
      `s3:ListBucket on ${bucket} with the prefix "prod/etcd/a/"`,
    ],
    ['GetObject', () => objects.read('it', bounds()), `s3:GetObject on ${object}/it`],
    ['HeadObject', large, `s3:GetObject on ${object}/large`],
    ['PutObject', () => objects.create('b', bodyOf('x'), bounds()), `s3:PutObject on ${object}/b`],
    ['CreateMultipartUpload', large, `s3:PutObject on ${object}/large`],
    ['UploadPart', large, `s3:PutObject on ${object}/large`],
    ['CompleteMultipartUpload', large, `s3:PutObject on ${object}/large`],
    ['DeleteObject', () => objects.remove('it', bounds()), `s3:DeleteObject on ${object}/it`],
    [
      'ListMultipartUploads',
      () => store.cleanUp(0, bounds()),
      `s3:ListBucketMultipartUploads on ${bucket}`,
    ],
  ] as const;
  for (const [operation, call, permission] of cases) {
    const undo = server.faults.add({ operation, status: 403 });
    await expect(call()).rejects.toThrow(permission);
    undo();
  }
});

test('an archived object is reported as archived, and still counts as existing', async () => {
  const { server, objects } = await start();
  await server.write('backups', 'prod/etcd/it', 'x');
  server.setArchived('backups', 'prod/etcd/it', true);
  await expect(objects.read('it', bounds())).rejects.toMatchObject({
    code: 'E2D_STORE_ARCHIVED',
    message: expect.stringContaining('cannot read "it": it is archived'),
  });
  await expect(objects.create('it', bodyOf('y'), bounds())).rejects.toMatchObject({
    code: 'E2D_STORE_EXISTS',
  });
});

test('an expired session token is named, also after a response without a body', async () => {
  const { server, store } = await start();
  server.faults.add({ status: 400, code: 'ExpiredToken' });
  const expired = { ...denied, remedy: expect.stringContaining('Renew the S3 credentials') };
  await expect(store.objects.list('', bounds())).rejects.toMatchObject(expired);
  await expect(store.objects.create('a', bodyOf('a'), bounds())).rejects.toMatchObject(expired);
  await expect(store.single(bounds())).rejects.toMatchObject(expired);
});
