import { existsSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseSegmentName } from '../../../../machines/backup/change-log-segments.ts';
import { recordedRollbacks } from '../../../../machines/backup/graph/rollback-records.ts';
import { askNode } from '../../../../src/cli/client/control-client.ts';
import { readReceipt } from '../../../../src/cluster/restore/receipt.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { ContinuousWriter } from '../../../support/continuous-writer.ts';
import { fill } from '../../../support/keyspace.ts';
import {
  appPairs,
  expectDiscardedStateBackedUp,
  expectIdentity,
  expectNoOverlappingWrites,
  expectRolledBack,
  identityOf,
  prepareRollbackHistory,
  requestRestoreWhenReady,
  restoreRevisionJump,
  revisionOfMovedAsideData,
  rollbackRequestFor,
  waitForNewLineage,
} from '../../../support/recovery.ts';
import { type BackupStoreView, fileTestStore } from '../../../support/shelf.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { runE2d } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** A change log, and snapshots that are frequent enough to roll back to. */
const continuousBackup = ['--backup-delay', '1s', '--backup-full-interval', '3s'];

async function healthyCluster(size: number, flags: readonly string[] = []) {
  const { shelf, directory, remove } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size, flags: [...shelf.flags, ...flags] });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  return { shelf, directory, cluster };
}

/** Returns the flags for an etcdutl that restores nothing between `pause` and `resume`. */
function pausedEtcdutl() {
  const directory = temporaryDirectory('paused-etcdutl');
  const real = (name: string) => join(process.env['E2D_ETCD_BIN_DIR'] ?? '', name);
  for (const name of ['etcd', 'etcdctl']) symlinkSync(real(name), join(directory, name));
  const gate = join(directory, 'paused');
  const wait = `case "$*" in *--help*) ;; *restore*) while [ -e '${gate}' ]; do /bin/sleep 0.2; done;; esac`;
  const script = `#!/bin/sh\n${wait}\nexec '${real('etcdutl')}' "$@"\n`;
  writeFileSync(join(directory, 'etcdutl'), script, { mode: 0o755 });
  return {
    flags: ['--etcd-bin-dir', directory],
    pause: () => writeFileSync(gate, ''),
    resume: () => rmSync(gate),
  };
}

async function lastRevisionInChangeLog(shelf: BackupStoreView): Promise<number> {
  const names = [...(await shelf.objects()).keys()].map((key) => key.split('/').at(-1) ?? '');
  return Math.max(0, ...names.map((name) => parseSegmentName(name)?.last ?? 0));
}

test.each([3, 1])(
  'a cluster of %i rolls back, and clients never see two clusters at once',
  async (size) => {
    const { cluster, shelf } = await healthyCluster(size);
    const history = await prepareRollbackHistory(cluster, shelf);
    const writers = cluster.nodes.map((node) => cluster.writer([node]));
    await Promise.all(writers.map((writer) => writer.hasWritten(20)));
    await requestRestoreWhenReady(cluster.node(size - 1), rollbackRequestFor(history));
    const lineage = await waitForNewLineage(cluster, history.lineage);
    await cluster.isHealthy();
    await Promise.all(writers.map((writer) => writer.hasWritten(10)));
    await Promise.all(writers.map((writer) => writer.stop()));
    await expectRolledBack(cluster, history, lineage);
    const lastSnapshot = await expectDiscardedStateBackedUp(shelf, history);
    const receipt = await readReceipt(join(cluster.node(size - 1).dataDir, 'e2d'), lineage);
    const safetySnapshot = (await shelf.snapshots()).find(
      ({ id }) => id === receipt?.freshSnapshot,
    );
    const { lastRevisionBefore } = expectNoOverlappingWrites(writers);
    expect(lastRevisionBefore).toBeGreaterThanOrEqual(safetySnapshot?.revision ?? Number.NaN);
    // S30: without a change log, a snapshot of a stopped member has the last writes.
    expect(lastSnapshot.revision).toBeGreaterThanOrEqual(lastRevisionBefore);
    const aside = await Promise.all(
      cluster.nodes.map(async (node) => {
        const [directory] = await node.movedAside();
        return revisionOfMovedAsideData(node, directory ?? '');
      }),
    );
    expect(
      Math.max(...aside),
      'what was acknowledged is in the data that was moved aside',
    ).toBeGreaterThanOrEqual(lastRevisionBefore);
    const newSnapshot = await shelf.hasSnapshot(restoreRevisionJump, { lineage });
    expect(newSnapshot.parent?.lineage).toBe(history.lineage);
  },
);

test('a rollback stays in effect if the disk is lost before the new lineage has a snapshot', async () => {
  const etcdutl = pausedEtcdutl();
  const { cluster, shelf, directory } = await healthyCluster(1, [
    ...continuousBackup,
    ...etcdutl.flags,
  ]);
  const node = cluster.node(0);
  const history = await prepareRollbackHistory(cluster, shelf);
  await shelf.hasSnapshot(await fill(node.gateway, 20, 'bad'), { cluster });
  // This is what "e2d release" asks for. The node's own watch must survive it.
  const flushed = await fill(node.gateway, 6, 'flushed');
  const socket = join(node.dataDir, 'e2d', 'e2d.sock');
  const answer = await askNode(socket, { method: 'flushBackup' }, { timeoutMs: 60_000 });
  expect(answer).toEqual({ revision: flushed });
  const [newest] = await shelf.snapshots();
  expect(Math.max(await lastRevisionInChangeLog(shelf), newest?.revision ?? 0)).toBe(flushed);

  etcdutl.pause();
  await requestRestoreWhenReady(node, rollbackRequestFor(history));
  await node.hasLogged(/"effect":"stageSnapshot"/, 20_000);
  const written = await fill(node.gateway, 20, 'meanwhile');
  await waitUntil(async () => (await lastRevisionInChangeLog(shelf)) >= written, {
    what: 'S30: the writes during a slow rollback are backed up',
    withinMs: 20_000,
    explain: () => node.explain(),
  });
  etcdutl.resume();
  await node.hasLogged(/"effect":"installSnapshot"/, 20_000);
  const records = join(directory, 'e2d.rollback');
  const recorded = () =>
    (existsSync(records) ? readdirSync(records, { recursive: true }) : []).flatMap((name) =>
      recordedRollbacks([{ key: `e2d.rollback/${name}` }], [], []),
    );
  await expect
    .poll(recorded, { interval: 10, timeout: 20_000 })
    .toMatchObject([{ replaces: history.lineage, snapshotId: history.snapshot.id }]);
  renameSync(directory, `${directory}.away`);
  await waitForNewLineage(cluster, history.lineage);
  await cluster.isHealthy();
  await node.killBoth();
  await node.loseDisk();
  renameSync(`${directory}.away`, directory);
  cluster.start();
  await cluster.isHealthy();
  expect(await appPairs(node.endpoint)).toEqual(history.pairs);
});

test('"e2d restore" rolls back and undoes the rollback, and a lost disk is then replaced', async () => {
  const { cluster, shelf, directory } = await healthyCluster(3, continuousBackup);
  const first = await prepareRollbackHistory(cluster, shelf);
  const writers = cluster.nodes.map(
    ({ endpoint }, at) => new ContinuousWriter([endpoint], 20, `/written/${at}/`),
  );
  onTestFinished(async () => void (await Promise.all(writers.map((writer) => writer.stop()))));
  const restored = await restore(first.snapshot.id, first.lineage);
  await Promise.all(writers.map((writer) => writer.stop()));
  expect(restored.code, restored.stderr).toBe(0);
  const revisions = writers.flatMap(({ acknowledged }) => acknowledged.map((one) => one.revision));
  const discarded = revisions.filter((revision) => revision < restoreRevisionJump);
  const lastRevision = Math.max(...discarded);
  const lineage = await waitForNewLineage(cluster, first.lineage);
  await expectRolledBack(cluster, first, lineage);
  const [, freshId] = /saved in snapshot (\S+)/.exec(restored.stdout) ?? [];
  const fresh = (await shelf.snapshots()).find(({ id }) => id === freshId);
  expect(fresh?.lineage).toBe(first.lineage);
  expect(fresh?.revision).toBeGreaterThanOrEqual(first.laterRevision);
  // Each node has written its own receipt, regardless of which one received the request.
  for (const [at, freshSnapshot] of [null, freshId, null].entries()) {
    const { dataDir } = cluster.node(at);
    expect(await readReceipt(join(dataDir, 'e2d'), lineage)).toMatchObject({
      kind: 'goBack',
      freshSnapshot,
      movedAside: [expect.stringContaining(dataDir)],
      before: { lineage: first.lineage },
      after: { clusterId: expect.any(String) },
    });
  }

  // S30: the other members keep quorum for a moment after the first one has stopped.
  const receipt = await readReceipt(join(cluster.node(1).dataDir, 'e2d'), lineage);
  expect(receipt?.leftBehind?.to).toBeGreaterThanOrEqual(lastRevision);
  expect(receipt?.backedUpTo).toBe(receipt?.leftBehind?.to);
  expect(receipt?.otherNodes).toHaveLength(2);
  expect(receipt?.loggedRevision).toBeGreaterThan(receipt?.source.revision ?? 0);

  const [, undoTarget = ''] = /to reverse +e2d restore.* (\S+@latest)/.exec(restored.stdout) ?? [];
  const undone = await restore(undoTarget, lineage);
  expect(undone.code, undone.stderr).toBe(0);
  const nextLineage = await waitForNewLineage(cluster, lineage);
  await cluster.isHealthy();
  const pairs = new Map(await appPairs(cluster.node(0).endpoint));
  expect(pairs.get('/app/later')).toBe('too late');
  expect(pairs.get('/app/key-0001')).toBe('written over');
  const undoneWrites = await cluster.node(0).gateway.list('/written/');
  expect(undoneWrites.map(({ modRevision }) => modRevision)).toEqual(
    expect.arrayContaining(discarded),
  );

  const node = cluster.node(2);
  const { memberId } = await identityOf(node);
  await node.killBoth();
  await node.loseDisk();
  node.start();
  await cluster.isHealthy();
  await node.isSettled();
  await expectIdentity(node, nextLineage);
  expect((await identityOf(node)).memberId).not.toBe(memberId);
  expect(await appPairs(node.endpoint)).toEqual(await appPairs(cluster.node(0).endpoint));

  function restore(id: string, fromLineage: string) {
    const { dataDir } = cluster.node(1);
    const targetFlags = ['--data-dir', dataDir, '--snapshot-backup-url', `file://${directory}`];
    return runE2d('restore', id, '--yes', '--lineage', fromLineage, ...targetFlags);
  }
});
