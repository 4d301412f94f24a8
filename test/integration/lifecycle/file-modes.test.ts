import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { LoopbackBlock } from '../../support/loopback.ts';
import { fileTestStore } from '../../support/shelf.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { expectRestored, fillAndSnapshot, loseAll } from '../../support/total-loss.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** Lists the directory and everything below it that group or others can access, as `640 <path>`. */
function listExposed(directory: string): readonly string[] {
  const { mode } = lstatSync(directory);
  return [
    ...((mode & 0o077) === 0 ? [] : [`${(mode & 0o777).toString(8)} ${directory}`]),
    ...readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return listExposedIfExists(path);
      const stats = lstatSync(path, { throwIfNoEntry: false });
      const isExposed =
        stats !== undefined && !stats.isSymbolicLink() && (stats.mode & 0o077) !== 0;
      return isExposed ? [`${(stats.mode & 0o777).toString(8)} ${path}`] : [];
    }),
  ];
}

/** A running e2d renames or removes the temporary folder of each snapshot. */
function listExposedIfExists(directory: string): readonly string[] {
  try {
    return listExposed(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

describe('files on disk are accessible only to their owner (S20)', () => {
  // This umask hides no permission, so it exposes everything that another one would.
  test('after backups, restores and restarts, with umask 000', async () => {
    const { shelf, directory, remove } = fileTestStore();
    onTestFinished(remove);
    const commandPrefix = ['/bin/sh', '-c', 'umask 000; exec "$@"', 'sh'];
    const host = new LoopbackBlock().next();
    const cluster = new TestCluster({
      size: 1,
      tls: {},
      flags: [...shelf.flags, '--control-addr', `${host}:7981`],
      places: [{ host, commandPrefix }],
    });
    onTestFinished(() => cluster.destroy());
    const node = cluster.node(0);
    const expectPrivate = () => {
      expect([...listExposed(node.dataDir), ...listExposed(directory)]).toEqual([]);
    };

    await cluster.startHealthy();
    expectPrivate();
    const lost = await loseAll(cluster, shelf, await fillAndSnapshot(cluster, shelf));
    cluster.start();
    const lineage = await expectRestored(cluster, shelf, lost);
    expectPrivate();

    const newest = await shelf.hasSnapshot(0, { lineage });
    const restoreFlags = [
      '--yes',
      '--lineage',
      lineage,
      '--snapshot-backup-url',
      `file://${directory}`,
    ];
    await rollBack(node, newest.id, restoreFlags);
    expect(await node.movedAside()).toHaveLength(1);
    await node.stop();
    node.start();
    await node.isInState(/standing\.voting/);
    await waitUntil(() => readdirSync(node.eventsDir).some((name) => name.endsWith('.gz')), {
      what: 'an event log is archived',
      withinMs: 10_000,
    });
    expectPrivate();
    const stateFiles = readdirSync(join(node.dataDir, 'e2d'));
    expect(stateFiles).toEqual(expect.arrayContaining(['e2d.sock', 'control.token', 'receipts']));
  });
});

async function rollBack(
  node: TestNode,
  id: string,
  restoreFlags: readonly string[],
): Promise<void> {
  const { code, stdout, stderr } = await runE2d(
    'restore',
    id,
    ...restoreFlags,
    '--data-dir',
    node.dataDir,
  );
  expect({ code, stdout, stderr }).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('Done'),
  });
}
