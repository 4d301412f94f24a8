import { expect, test } from 'vitest';
import { nameOfRetiredKey } from '../../../../../machines/backup/key-change.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import { ContinuityWatch } from '../../../../../src/cluster/backup/change-log/continuity-watch.ts';
import { ForkWatch } from '../../../../../src/cluster/backup/change-log/fork-watch.ts';
import { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';
import { pruneStore } from '../../../../../src/cluster/backup/retention/prune.ts';
import { second } from '../../../../support/built-backup.ts';
import { ForkedBackup } from '../../../../support/forked-backup.ts';

const oldKey = new SnapshotKey(Buffer.alloc(32, 1));
const encrypted = { encryptionKeyId: oldKey.id };

/** Returns the snapshots that would be removed, or lose their change log. */
async function pruned({ view }: ForkedBackup, keys: readonly SnapshotKey[] = []) {
  const { plan, removed } = await pruneStore(view.catalogue, {
    ...{ lineage: 'oak', keys, nowMs: second(999), force: true, dryRun: true },
    policy: { allMs: 0, hourlyMs: 0, dailyMs: 0, count: 1 },
    signal: new AbortController().signal,
  });
  return [...new Set([...removed.map(({ id }) => id), ...plan.unchained])].sort();
}

async function backedUp() {
  const store = new ForkedBackup();
  const base = store.snapshotOf('ab', encrypted);
  await store.write(base, 'ab|c|de|fg');
  const last = store.snapshotOf('abcdefg', encrypted);
  await store.write(last, 'abcdefg|hi');
  return { store, base, last };
}

test('an ordinary backup is pruned without its key', async () => {
  const { store, base } = await backedUp();
  // The old change log continues while the next snapshot is uploaded.
  await store.write(base, 'abcdefg|h');
  expect(await pruned(store)).toEqual([base.id]);
});

test.each<[string, (store: ForkedBackup, base: SnapshotRecord) => unknown]>([
  ['in one log', (store, base) => store.write(base, 'abc|xy')],
  ['inside a segment', (store, base) => store.write(base, 'abc|dxy')],
  ['in an earlier log', (store, base) => store.write(base, 'abcdefg|xyz')],
  ['before the last snapshot', (store) => store.snapshotOf('abcx', encrypted)],
  [
    'after the last snapshot',
    (store) => store.snapshotOf('abcdefgx', { ...encrypted, takenAtMs: second(900) }),
  ],
  ['in a record', (store, base) => store.note(base, 'abcx', 'diverged')],
  ['that has a new ordinal', (store) => store.snapshotOf('abcx', { ...encrypted, ordinal: 1 })],
])('S35: without the key, both branches stay of a fork %s', async (_, revert) => {
  const { store, base } = await backedUp();
  await revert(store, base);
  expect(await pruned(store)).toEqual([]);
});

test('S34: the last backup of a replaced key stays until that key is given or retired', async () => {
  const { store, base, last } = await backedUp();
  const next = store.snapshotOf('abcdefghi', { encryptionKeyId: 'f'.repeat(16) });
  await store.write(next, 'abcdefghi|j');
  expect(await pruned(store)).toEqual([base.id]);
  expect(await pruned(store, [oldKey])).toEqual([base.id, last.id]);
  store.objects.put(nameOfRetiredKey({ keyId: oldKey.id, upToMs: second(99) }), '{}');
  expect(await pruned(store)).toEqual([base.id, last.id]);
});

test('S35: the writer marks a fork that only the digests show', async () => {
  // The fixture cannot encrypt, so the writer finds the fork among unencrypted snapshots.
  const { store, base } = await backedUp();
  await store.write(store.snapshotOf('abcdefghi'), 'abcdefghi|j');
  const reverted = store.snapshotOf('abcdefghix');
  await store.write(reverted, 'abcdefghix|y');
  expect(await pruned(store)).toContain(base.id);
  const clock = { nowMs: () => 0 };
  const forks = new ForkWatch({ clock, onFork: () => undefined, revision: async () => 11 });
  const watch = new ContinuityWatch(clock, () => reverted.id, forks);
  const { signal } = new AbortController();
  await watch.refresh(store.view, (await store.reader()).listing, { lineage: 'oak', signal });
  expect(await pruned(store)).not.toContain(base.id);
  expect((await store.reader()).listing.problems).toEqual([]);
});
