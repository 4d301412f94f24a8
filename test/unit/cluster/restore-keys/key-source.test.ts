import { expect, test, vi } from 'vitest';
import { Deletion } from '../../../../src/cluster/restore-keys/deletion.ts';
import { readBeforeDeletion } from '../../../../src/cluster/restore-keys/find-deletion.ts';
import { readKeySource } from '../../../../src/cluster/restore-keys/key-source.ts';
import type { RestoreContext } from '../../../../src/cluster/restore-keys/request.ts';
import { selectorOf } from '../../../../src/cluster/restore-keys/selector.ts';
import { BackupFixture, second } from '../../../support/built-backup.ts';

vi.mock('../../../../src/cluster/restore-keys/find-deletion.ts');
vi.mock('../../../../src/cluster/restore-keys/await-backup.ts', () => ({
  catchUpWithCluster: async (_: unknown, context: RestoreContext) => context,
}));

test('S26: a deletion in an earlier lineage of e2d backup is not taken for the last one', async () => {
  const store = new BackupFixture();
  for (const [sequence, revision] of [10, 50].entries()) {
    const external = { clusterId: 'c1', endpoints: ['http://a:2379'], sequence: sequence + 1 };
    await store.log(store.snapshot(revision, { lineage: `l${revision}`, external }), revision + 5);
  }
  const backup = await store.reader();
  const seeker = { lineages: [], etcdVersion: '3.6.14' };
  const lived = await backup.histories(seeker);
  const warn = vi.fn();
  const context = { backup, lived, warn } as unknown as RestoreContext;
  const withDeletionAfter = (index: number, revision: number, seenMs = second(90)) => {
    const deletion = new Deletion({ key: '/a', kind: 'delete', revision, seenMs } as never, null);
    const plan = { entry: context.lived[index]?.snapshots[0], warnings: [] };
    const found = { plan, revision, deletion, values: new Map([['/a', {}]]), unselected: [] };
    vi.mocked(readBeforeDeletion, { partial: true }).mockResolvedValue(found as never);
    return readKeySource({ selector: selectorOf({ names: ['/a'] }), at: null, waitMs: 0 }, context);
  };
  expect((await withDeletionAfter(0, 52)).pinFlags).toEqual(['--at 52']);
  expect(warn).not.toHaveBeenCalled();
  await withDeletionAfter(0, 52, second(53));
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/may have begun before.*--lineage l10/));
  await expect(withDeletionAfter(1, 12)).rejects.toMatchObject({
    code: 'E2D_DELETION_UNKNOWN',
    remedy: expect.stringContaining('--at 12 --lineage l10'),
  });
});
