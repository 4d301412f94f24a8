import { randomBytes } from 'node:crypto';
import { cpSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { type FileTestStore, type Shelf, testStoreAt } from '../../support/shelf.ts';
import {
  type Damage,
  damages,
  type Library,
  makeSnapshotLibrary,
  presumeLost,
  type Volume,
} from '../../support/snapshot-library.ts';
import { runE2d } from '../../support/test-node.ts';
import {
  expectOwnSnapshot,
  expectSameKeys,
  newLineage,
  patiently,
} from '../../support/total-loss.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

/** This is longer than the interval between two reads of the backup store. */
const longEnoughMs = 3_000;

describe('with empty disks and no snapshot that can be restored automatically', () => {
  let library: Library;

  beforeAll(async () => {
    library = await makeSnapshotLibrary();
  });

  afterAll(() => library.remove());

  function copyOf(
    of: Library,
    volumes?: readonly Volume[],
    flags?: readonly string[],
  ): FileTestStore {
    const copy = of.copy(volumes, flags);
    onTestFinished(copy.remove);
    return copy;
  }

  function started(shelf: Shelf, size = 1, flags: readonly string[] = []): TestCluster {
    const cluster = new TestCluster({ size, flags: [...shelf.flags, ...flags] });
    onTestFinished(() => cluster.destroy());
    cluster.start();
    return cluster;
  }

  /** Checks that no node starts etcd or creates data while the backup store is unchanged. */
  async function staysEmpty(cluster: TestCluster): Promise<void> {
    const check = () => {
      for (const node of cluster.nodes) {
        expect(node.etcdPids).toEqual([]);
        expect(folderOf(node.dataDir).filter((name) => name.startsWith('member'))).toEqual([]);
        expect(node.e2dPid, node.log).not.toBeNull();
      }
    };
    await staysTrue(check, { forMs: longEnoughMs });
  }

  /** Checks that the node waits because of `rule`, and returns its reason and remedy. */
  async function waits(cluster: TestCluster, rule: string) {
    const [node] = [cluster.node(0)];
    // It may first wait because of other rules, such as for its peers or to read the backup store.
    await waitUntil(async () => (await node.report()).waitingFor?.rule === rule, {
      what: `e2d waits because of rule ${rule}`,
      withinMs: 30_000,
      explain: () => node.explain(),
    });
    await node.isInState(/deciding/);
    await staysEmpty(cluster);
    const { waitingFor } = await node.report();
    expect(waitingFor?.rule, JSON.stringify(waitingFor)).toBe(rule);
    return waitingFor;
  }

  async function comesBack(cluster: TestCluster, shelf: Shelf, volume: Volume): Promise<void> {
    const fingerprints = await shelf.fingerprints();
    await cluster.isHealthy();
    const lineage = await newLineage(cluster, library.lineage);
    await expectSameKeys(cluster, volume);
    await expectOwnSnapshot(shelf, lineage, { fingerprints });
  }

  test('a missing directory: e2d waits (S1), and restores once it exists', async () => {
    const { folder, shelf } = copyOf(library);
    renameSync(folder, `${folder}.away`);
    const cluster = started(shelf);
    await waits(cluster, 'S1');
    renameSync(`${folder}.away`, folder);
    await comesBack(cluster, shelf, library.newer);
  });

  test.each([1, 3])(
    'restore policy manual, %i nodes: e2d waits for the restore command (S4)',
    async (size) => {
      const { shelf } = copyOf(library);
      const cluster = started(shelf, size, ['--restore-policy', 'manual']);
      await cluster.node(0).hasLogged(/restore policy is manual/, 30_000);
      const waiting = await waits(cluster, 'S4');
      expect(waiting?.command).toContain('e2d restore');
      const { dataDir } = cluster.node(0);
      const { id } = library.older.snapshot;
      const approved = await runE2d(
        ...['restore', id, '--yes', '--lineage', library.lineage, '--data-dir', dataDir],
        ...patiently,
        ...shelf.flags.slice(0, 2),
      );
      expect(approved, approved.stderr).toMatchObject({ code: 0 });
      await comesBack(cluster, shelf, library.older);
      // The history that the operator discarded must not count as a second lineage to choose from.
      await Promise.all(cluster.nodes.map((node) => node.killBoth()));
      await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
      cluster.start();
      expect((await waits(cluster, 'S4'))?.sentence).toContain('restore policy is manual');
    },
  );

  test('a drill restored alongside a live cluster is never mistaken for that cluster', async () => {
    const { folder, shelf } = copyOf(library, [library.older]);
    const cluster = started(shelf, 3, ['--restore-policy', 'manual']);
    await waits(cluster, 'S4');
    const { dataDir } = cluster.node(0);
    const approved = await runE2d(
      ...['restore', 'latest', '--yes', '--lineage', library.lineage, '--data-dir', dataDir],
      ...patiently,
    );
    expect(approved, approved.stderr).toMatchObject({ code: 0 });
    const later = copyOf(library, [library.newer]);
    cpSync(later.folder, folder, { recursive: true });
    await comesBack(cluster, shelf, library.older);
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    // Delete the machines' own records, which would tell them that they belong to the drill.
    for (const { dataDir } of cluster.nodes)
      rmSync(join(dataDir, '../machine'), { recursive: true, force: true });
    cluster.start();
    expect((await waits(cluster, 'S6'))?.sentence).toContain('several lineages');
  });

  test('a new machine waits for an operator, because the old one may only be powered off (S2)', async () => {
    const { folder } = copyOf(library);
    const waiting = await waits(started(testStoreAt(folder, folder, [])), 'S2');
    expect(waiting?.sentence).toContain('may still have data');
    expect(waiting?.command).toContain('e2d restore latest');
  });

  test('snapshots of two lineages: e2d asks which one to restore (S6)', async () => {
    const { folder, shelf } = copyOf(library);
    const stranger = await makeSnapshotLibrary();
    onTestFinished(stranger.remove);
    const other = copyOf(stranger, [stranger.older]);
    cpSync(other.folder, folder, { recursive: true });
    const waiting = await waits(started(shelf), 'S6');
    expect(waiting?.sentence).toContain('several lineages');
    expect(waiting?.command).toContain('e2d restore ID');
  });

  test.each(Object.keys(damages) as Damage[])(
    'the only snapshot is %s: e2d never starts an empty cluster',
    async (damage) => {
      const { folder, shelf } = copyOf(library, [library.newer]);
      damages[damage](join(folder, library.newer.snapshot.id));
      const before = await shelf.fingerprints();
      const cluster = started(shelf);
      await cluster.node(0).isInState(/deciding|restoring/);
      await staysEmpty(cluster);
      const { node, waitingFor } = await waitUntil(
        async () => {
          const report = await cluster.node(0).report();
          return report.waitingFor?.sentence.includes(library.newer.snapshot.id) ? report : null;
        },
        {
          what: 'status names the damaged snapshot',
          withinMs: 10_000,
          explain: () => cluster.explain(),
        },
      );
      expect(node.state).toMatch(/deciding|restoring/);
      expect(waitingFor?.sentence).toContain(library.newer.snapshot.id);
      expect(await shelf.fingerprints()).toEqual(before);
    },
  );

  // A short file may still be being copied, and a newer etcd can open its own snapshot. Falling
  // back automatically would discard writes that are not known to be lost.
  test.each(['truncated', 'empty', 'of a newer etcd'] as const)(
    'S1: the newest is %s: e2d waits, and restores the one before it on request',
    async (damage) => {
      const { folder, shelf } = copyOf(library);
      const { id } = library.newer.snapshot;
      damages[damage](join(folder, id));
      const cluster = started(shelf);
      await cluster.node(0).isInState(/awaitingOperator/);
      const waiting = await waits(cluster, 'S1');
      expect(waiting?.sentence).toContain(id);
      expect(waiting?.command).toContain('e2d restore');
      const older = library.older.snapshot.id;
      const restored = await cluster
        .node(0)
        .run('restore', older, '--yes', '--lineage', library.lineage, ...patiently);
      expect(restored, restored.stderr).toMatchObject({ code: 0 });
      await comesBack(cluster, shelf, library.older);
    },
  );

  test.each(['flipped', 'without its record'] as const)(
    'the newest is %s: the previous one is restored, and the log says why',
    async (damage) => {
      const { folder, shelf } = copyOf(library);
      const { id } = library.newer.snapshot;
      damages[damage](join(folder, id));
      const cluster = started(shelf);
      await comesBack(cluster, shelf, library.older);
      expect(cluster.node(0).log).toMatch(new RegExp(`(Skipped|Ignoring) snapshot ${id}: [^"]+`));
    },
  );

  test('the newest is damaged: three nodes agree on the previous one', async () => {
    const { folder, shelf } = copyOf(library);
    damages.flipped(join(folder, library.newer.snapshot.id));
    const cluster = started(shelf, 3);
    await comesBack(cluster, shelf, library.older);
  });

  test('all snapshots use another key: e2d waits, and restores once it has that key', async () => {
    const keyFile = (name: string, folder: string) => {
      writeFileSync(join(folder, name), randomBytes(32).toString('hex'), { mode: 0o600 });
      return ['--snapshot-encryption', '--snapshot-encryption-key-file', join(folder, name)];
    };
    const { folder } = copyOf(library, []);
    const secret = await makeSnapshotLibrary(keyFile('right', folder));
    onTestFinished(secret.remove);
    const copy = copyOf(secret);
    const shelf = testStoreAt(copy.folder, copy.folder, [
      ...presumeLost,
      ...keyFile('wrong', folder),
    ]);
    const cluster = started(shelf);
    await waits(cluster, 'S1');
    // R17: the remedy must name the key, not the backup store.
    await cluster.node(0).hasLogged(/Pass that key with --snapshot-decryption-key-file/, 10_000);
    await cluster.node(0).stop();
    cpSync(join(folder, 'right'), join(folder, 'wrong'));
    cluster.start();
    await cluster.isHealthy();
    await newLineage(cluster, secret.lineage);
    await expectSameKeys(cluster, secret.newer);
  });
});

function folderOf(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
