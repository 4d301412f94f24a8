import { expect, onTestFinished, test } from 'vitest';
import type { StoredRevision } from '../../../../machines/snapshots/chain.ts';
import { readChain } from '../../../../src/snapshots/chain/read-chain.ts';
import { listChain } from '../../../../src/snapshots/chain/stored-chain.ts';
import { openFileStore } from '../../../../src/snapshots/store/file-store.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { type FileShelf, fileShelf } from '../../../support/shelf.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const { signal } = new AbortController();

/** All revisions that the changes in a store tell of, behind whichever snapshot. */
async function revisionsIn({ folder, shelf }: FileShelf): Promise<Map<number, StoredRevision>> {
  const { objects } = openFileStore(folder);
  const found = new Map<number, StoredRevision>();
  for (const record of await shelf.snapshots()) {
    const chain = await listChain(objects, record, { keys: [], signal });
    for await (const one of readChain(objects, chain, { signal })) found.set(one.revision, one);
  }
  return found;
}

test('S6: every write is stored within seconds, though the leader is killed meanwhile', async () => {
  const kept = fileShelf(['--backup-delay', '1s']);
  onTestFinished(kept.remove);
  const cluster = new TestCluster({ size: 3, flags: kept.shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const writer = cluster.writer();
  // Until changes are stored after the newest snapshot, any leader takes another snapshot instead.
  const first = await waitUntil(
    async () => {
      const stored = await revisionsIn(kept);
      const [newest] = await kept.shelf.snapshots();
      return newest !== undefined && stored.has(newest.revision + 20) && newest;
    },
    { what: 'changes are being stored', withinMs: 60_000, explain: () => cluster.explain() },
  );
  await writer.hasWritten(100);
  const leader = await cluster.leader();
  await leader.killBoth();
  await writer.hasWritten(100);
  await writer.stop();
  const late = writer.acknowledged.filter(({ revision }) => revision > first.revision);
  const last = late.at(-1)?.revision ?? 0;
  const stored = await waitUntil(
    async () => {
      const revisions = await revisionsIn(kept);
      return revisions.has(last) && revisions;
    },
    { what: `revision ${last} is stored`, withinMs: 60_000, explain: () => cluster.explain() },
  );
  for (const { sequence, revision } of late) {
    const keys = stored.get(revision)?.events.map(({ key }) => Buffer.from(key).toString());
    expect(keys, String(revision)).toContain(`/written/${String(sequence).padStart(8, '0')}`);
  }
  const revisions = [...stored.keys()].filter((one) => one > first.revision).sort((a, b) => a - b);
  const from = revisions[0] ?? 0;
  expect(from).toBeLessThanOrEqual(first.revision + 1);
  expect(revisions, 'none is missing').toEqual(revisions.map((_, at) => from + at));
  expect((await kept.shelf.snapshots()).length, 'full snapshots are rare').toBeLessThan(8);
  const shown = await Promise.all(
    cluster.nodes
      .filter((node) => node !== leader)
      .map(async (node) => (await callE2d('status', '--data-dir', node.dataDir)).out),
  );
  expect(shown.join('\n')).toMatch(/Backup: .*revision \d+/);
});
