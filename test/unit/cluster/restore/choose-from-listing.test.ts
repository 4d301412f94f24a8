import { expect, test } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { BrokenChangeLogError } from '../../../../src/cluster/backup/change-log/segments/change-log-errors.ts';
import {
  chooseFromListing,
  findUsableSnapshot,
} from '../../../../src/cluster/restore/choose-from-listing.ts';
import { RepeatedFailure } from '../../../../src/cluster/restore/repeated-failure.ts';
import { BackupFixture } from '../../../support/built-backup.ts';

const built = new BackupFixture();
const older = built.snapshot(100, { raftIndex: 200 });
const newer = built.snapshot(150, { raftIndex: 250 });
const backup = await built.reader();

/** A backup store with both snapshots, where the listed ones are damaged. */
function store(damaged: readonly string[], foundFit: readonly string[] | null = null) {
  return {
    backup,
    seeker: { lineages: ['oak'], etcdVersion: '3.6.14' },
    newestSeen: null,
    foundFit,
    ownRevision: 0,
    failure: new RepeatedFailure(),
    admit: async ({ entry: { id } }) => {
      if (damaged.includes(id))
        throw new E2dError('It is damaged.', { code: 'E2D_SNAPSHOT_CORRUPT' });
      return { choice: { id, sha256: 'b'.repeat(64), revision: 1 }, passedOver: [] };
    },
    askMember: async () => [],
    membersIn: async () => [],
    refuseWhileAnswering: async () => undefined,
  };
}

test('chooses the newest intact snapshot and reports the skipped ones', async () => {
  expect((await chooseFromListing(null, store([]))).choice.id).toBe(newer.id);
  const { choice, passedOver } = await chooseFromListing(null, store([newer.id]));
  expect(choice.id).toBe(older.id);
  expect(passedOver).toEqual([`Skipped snapshot ${newer.id}: It is damaged.`]);
  expect(await findUsableSnapshot(store([newer.id]))).toBe(older.id);
  expect(await findUsableSnapshot(store([newer.id, older.id]))).toBeNull();
});

test('S4: does not skip a newer snapshot on the evidence of only one of several nodes', async () => {
  const alone = chooseFromListing(null, store([newer.id], []));
  await expect(alone).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_UNCONFIRMED' });
});

test('S4: a request uses only the snapshot that it names', async () => {
  const order = { kind: 'approve', snapshotId: newer.id, lineage: 'oak' } as const;
  const named = chooseFromListing(order, store([newer.id]));
  await expect(named).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_CORRUPT' });
});

test('S28: a failed request names the best point that is not known to be damaged', async () => {
  const deps = store([newer.id, older.id]);
  const restore = (snapshotId: string) =>
    chooseFromListing({ kind: 'approve', snapshotId, lineage: 'oak' }, deps);
  await expect(restore(newer.id)).rejects.toMatchObject({
    restorePoints: [older.id],
    remedy: expect.stringContaining(older.id),
  });
  await expect(restore(older.id)).rejects.toMatchObject({ restorePoints: [] });
});

test('S2: no snapshot is opened while one of its members is still reachable', async () => {
  const refuseWhileAnswering = async () => {
    throw new E2dError('It answers.', { code: 'E2D_DATA_AT_STAKE' });
  };
  const choice = chooseFromListing(null, { ...store([]), refuseWhileAnswering });
  await expect(choice).rejects.toMatchObject({ code: 'E2D_DATA_AT_STAKE' });
});

test('S5: locally seen revisions count, even if the backup store lacks them', async () => {
  const jumpsOf = async (deps: Partial<Parameters<typeof chooseFromListing>[1]>) =>
    (await chooseFromListing(null, { ...store([]), ...deps })).choice.jumps;
  expect(await jumpsOf({})).toBeUndefined();
  expect(await jumpsOf({ ownRevision: 1_000_000_151 })).toBe(2);
  const lastSeen = { id: newer.id, lineage: 'elm', revision: 2_000_000_150 };
  const seeker = { lineages: ['oak'], etcdVersion: '3.6.14', lastSeen };
  expect(await jumpsOf({ seeker })).toBe(3);
});

test('a restore that keeps failing says so, and names a point that it has tried', async () => {
  const withLog = new BackupFixture();
  const only = withLog.snapshot(10);
  await withLog.log(only, 30);
  const intact = store([]);
  const admit = async (plan) => {
    if (plan.revision <= 17) return intact.admit(plan);
    // The first guess at the last good revision is too high.
    throw new BrokenChangeLogError('The replay failed.', {
      lastGoodRevision: plan.revision === 30 ? 22 : 17,
      remedy: '',
    });
  };
  const deps = { ...intact, backup: await withLog.reader(), admit };
  await expect(chooseFromListing(null, deps)).rejects.toThrow(/^The replay failed\.$/);
  await expect(chooseFromListing(null, deps)).rejects.toMatchObject({
    message: expect.stringContaining('failed 2 times in the same way'),
    remedy: expect.stringContaining(`"e2d restore ${only.id}@17"`),
  });
});

test('S28: a requested restore that meets a damaged segment names a command that works', async () => {
  const withLog = new BackupFixture();
  const only = withLog.snapshot(10);
  await withLog.log(only, 30);
  withLog.objects.put(withLog.segmentKey(only, 21), 'damaged');
  const backup = await withLog.reader();
  const admit = async ({ entry: { id }, ranges }) => {
    let revision = 0;
    for await (const change of backup.changes(ranges)) revision = change.revision;
    return { choice: { id, sha256: 'b'.repeat(64), revision }, passedOver: [] };
  };
  const restore = (snapshotId: string) =>
    chooseFromListing(
      { kind: 'approve', snapshotId, lineage: 'oak' },
      { ...store([]), backup, admit },
    );
  await expect(restore(`${only.id}@30`)).rejects.toMatchObject({
    code: 'E2D_CHAIN_BROKEN',
    message: expect.stringContaining(withLog.segmentKey(only, 21)),
    remedy: `The nearest restorable point is revision 20. Use "e2d restore ${only.id}@20" instead.`,
  });
  expect((await restore(`${only.id}@20`)).choice.revision).toBe(20);
});

test('the command to skip a damaged snapshot includes the changes that can be replayed', async () => {
  const withLog = new BackupFixture();
  const first = withLog.snapshot(10, { usersMark: '1' });
  const second = withLog.snapshot(15, { usersMark: '2' });
  await withLog.log(first, 15);
  await withLog.log(second, 25);
  const deps = { ...store([second.id], []), backup: await withLog.reader() };
  await expect(chooseFromListing(null, deps)).rejects.toMatchObject({
    remedy: expect.stringContaining(`"e2d restore ${first.id}@25"`),
  });
});
