import { expect, test } from 'vitest';
import { textWithRemedy } from '../../../../src/base/errors/e2d-error.ts';
import { requirePlan } from '../../../../src/cluster/backup/change-log/follow-plan.ts';
import { previewPlan } from '../../../../src/cluster/recovery/restore-point.ts';
import {
  type ChooseDeps,
  chooseFromListing,
} from '../../../../src/cluster/restore/choose-from-listing.ts';
import { RepeatedFailure } from '../../../../src/cluster/restore/repeated-failure.ts';
import { BackupFixture, second } from '../../../support/built-backup.ts';

/** One node stored 16-20 in one segment, and another stored 16 to 19 one by one. */
async function storedTwice(damaged: readonly (readonly [number, number])[]) {
  const built = new BackupFixture();
  const record = built.snapshot(10);
  await built.log(record, 25);
  built.snapshot(10, record);
  for (const last of [15, 16, 17, 18, 19]) await built.log(record, last);
  for (const range of damaged) {
    const name = range.map((revision) => String(revision).padStart(12, '0')).join('-');
    const keys = built.objects.keys.filter((key) => key.includes(`/${name}-`));
    expect(keys).toHaveLength(1);
    for (const key of keys) built.objects.put(key, 'damaged');
  }
  const backup = await built.reader();
  const parts: ChooseDeps = {
    backup,
    seeker: { lineages: ['oak'], etcdVersion: '3.6.14' },
    newestSeen: null,
    foundFit: null,
    ownRevision: 0,
    failure: new RepeatedFailure(),
    askMember: async () => [],
    membersIn: async () => [],
    refuseWhileAnswering: async () => undefined,
    admit: async ({ entry: { id }, ranges }) => {
      let revision = 0;
      for await (const change of backup.changes(ranges)) revision = change.revision;
      return { choice: { id, sha256: 'b'.repeat(64), revision }, passedOver: [] };
    },
  };
  return { id: record.id, parts };
}

const offering = (point: string) => ({
  restorePoints: [point],
  remedy: expect.stringContaining(`e2d restore ${point}`),
});

test('S15: the suggested restore point includes what an intact second copy holds', async () => {
  const { id, parts } = await storedTwice([[16, 20]]);
  const failure = () => chooseFromListing(null, parts).then(() => 'restored', textWithRemedy);
  expect(await failure()).toContain('revisions 20 to 25 cannot be restored');
  await expect(chooseFromListing(null, parts)).rejects.toMatchObject(offering(`${id}@19`));
  const order = { kind: 'approve', snapshotId: `${id}@19`, lineage: 'oak' } as const;
  expect((await chooseFromListing(order, parts)).choice.revision).toBe(19);
});

test('S15: the suggestion skips a second copy that is listed but turns out damaged', async () => {
  const { id, parts } = await storedTwice([
    [16, 20],
    [18, 18],
  ]);
  const failure = () => chooseFromListing(null, parts).then(() => 'restored', textWithRemedy);
  await failure();
  await expect(chooseFromListing(null, parts)).rejects.toMatchObject(offering(`${id}@17`));
});

test('S28: the preview of the suggested point does not read the damaged copy', async () => {
  const { backup, seeker } = (await storedTwice([[16, 20]])).parts;
  const plan = await requirePlan(backup, { request: { kind: 'revision', revision: 19 }, seeker });
  expect((await previewPlan(plan, backup)).changedAtMs).toBe(second(19));
});
