import { readdir } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { StoreReport } from '../../../src/adapters/object-stores/check-store.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { fileTestStore, s3TestStore } from '../../support/shelf.ts';

async function startBucket() {
  const { server, shelf } = await s3TestStore();
  onTestFinished(() => server.close());
  const call = (...args: string[]) => callE2d('snapshot', ...args, ...shelf.access);
  const check = async () => {
    const { exit, out } = await call('check-store', '--json');
    const report: StoreReport = JSON.parse(out);
    return { exit, ...report, others: report.checks.filter(({ result }) => result !== 'passed') };
  };
  return { server, call, check };
}

test('a directory passes, and is empty afterwards', async () => {
  const { directory, shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const { exit, out } = await callE2d('snapshot', 'check-store', ...shelf.access);
  expect(out).toMatch(/^The backup store file:.* passed all checks\.\n[\s\S]*Listing +passed/);
  expect(exit).toBe(0);
  expect(await readdir(directory)).toEqual([]);
});

test('a bucket passes, and no existing object is touched', async () => {
  const { server, check } = await startBucket();
  await server.write('backups', 'prod/etcd/a/x', 'x');
  expect(await check()).toMatchObject({ exit: 0, result: 'passed', others: [], leftBehind: [] });
  // Like a node, it asks whether the original e2d left a snapshot at the URL itself.
  expect(server.requests.filter(({ key }) => key !== '' && !key.includes('e2d.check-'))).toEqual([
    { operation: 'HeadObject', key: 'prod/etcd', status: 404 },
  ]);
  expect(server.objects()).toHaveLength(1);
});

test.each([
  ['conditional-write', { ignoresConditions: true }, /clean shutdown/],
  ['listing', { staleListing: true }, /can miss the newest backups/],
])('a bucket fails the check %s, with the consequence', async (id, faults, consequence) => {
  const { server, check } = await startBucket();
  Object.assign(server.faults, faults);
  expect(await check()).toMatchObject({
    exit: 1,
    result: 'failed',
    leftBehind: [],
    others: [{ id, result: 'failed', consequence: expect.stringMatching(consequence) }],
  });
});

test('a bucket that refuses colons fails, and the cause is named', async () => {
  const { server, check } = await startBucket();
  server.faults.add({ key: /:/, status: 400, code: 'XMinioInvalidObjectName' });
  const { exit, checks, leftBehind } = await check();
  expect({ exit, leftBehind }).toEqual({ exit: 1, leftBehind: [] });
  expect(checks[0]?.problem).toMatch(/name with colons.*XMinioInvalidObjectName/);
});

test('a read-only bucket fails the first check and skips the others', async () => {
  const { server, check } = await startBucket();
  server.faults.add({ method: 'PUT', status: 403 });
  const { exit, checks } = await check();
  expect(exit).toBe(1);
  expect(checks[0]).toMatchObject({ result: 'failed', problem: expect.stringContaining('403') });
  expect(new Set(checks.slice(1).map(({ result }) => result))).toEqual(new Set(['skipped']));
});

test('a bucket that denies deletes passes with a warning, and leftover objects do not affect the listing', async () => {
  const { server, call } = await startBucket();
  server.faults.add({ operation: 'DeleteObject', status: 403 });
  const before = await call('list', '--json');
  const { exit, out } = await call('check-store');
  expect(exit).toBe(0);
  expect(out).toMatch(
    /works, with warnings[\s\S]*Delete +warning[\s\S]*Consequence: e2d cannot prune/,
  );
  expect(out).toMatch(/Could not delete the test objects in e2d\.check-\w+\//);
  expect(await call('list', '--json')).toEqual(before);
});

test('a bucket fails if a node could not list it, and warns of missing permissions', async () => {
  const { server, check } = await startBucket();
  await server.write('backups', 'prod/etcd', 'snapshot of the original e2d');
  server.faults.add({ key: /^prod\/etcd$/, status: 403 });
  server.faults.add({ operation: 'ListObjectVersions', status: 403 });
  server.faults.add({ operation: 'ListMultipartUploads', status: 403 });
  const finding = (id: string, result: string, action: string) => ({
    id,
    result,
    problem: expect.stringContaining(`${action} on arn:aws:s3:::backups`),
  });
  expect(await check()).toMatchObject({
    exit: 1,
    checkedBy: 'command',
    others: [
      finding('backups', 'failed', 's3:GetObject'),
      finding('versions', 'warning', 's3:ListBucketVersions'),
      finding('unfinished-uploads', 'warning', 's3:ListBucketMultipartUploads'),
    ],
  });
});

test('a bucket fails if its newest snapshot is archived', async () => {
  const { server, check } = await startBucket();
  await server.write('backups', 'prod/etcd', 'snapshot of the original e2d');
  server.setArchived('backups', 'prod/etcd', true);
  expect(await check()).toMatchObject({
    exit: 1,
    others: [{ id: 'backups', problem: expect.stringContaining('it is archived') }],
  });
});
