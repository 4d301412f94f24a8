import { randomBytes } from 'node:crypto';
import { cpSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { type BackupStoreView, type FileTestStore, testStoreAt } from '../../../support/shelf.ts';
import {
  type Damage,
  damages,
  makeSnapshotLibrary,
  presumeLost,
  type SnapshotLibrary,
  type SnapshotWithKeys,
} from '../../../support/snapshot-library.ts';
import { runE2d } from '../../../support/test-node.ts';
import {
  expectNewLineageSnapshot,
  expectSameKeys,
  longTimeoutFlags,
  newLineage,
} from '../../../support/total-loss.ts';
import { staysTrue, waitUntil } from '../../../support/wait-until.ts';

/** This is longer than the interval between two reads of the backup store. */
const observeMs = 3_000;

describe('with empty disks and no snapshot that can be restored automatically', () => {
  let library: SnapshotLibrary;

  beforeAll(async () => {
    library = await makeSnapshotLibrary();
  });

  afterAll(() => library.remove());

  function copyOf(
    source: SnapshotLibrary,
    volumes?: readonly SnapshotWithKeys[],
    flags?: readonly string[],
  ): FileTestStore {
    const copy = source.copy(volumes, flags);
    onTestFinished(copy.remove);
    return copy;
  }

  function startCluster(
    shelf: BackupStoreView,
    size = 1,
    flags: readonly string[] = [],
  ): TestCluster {
    const cluster = new TestCluster({ size, flags: [...shelf.flags, ...flags] });
    onTestFinished(() => cluster.destroy());
    cluster.start();
    return cluster;
  }

  /** Checks that no node starts etcd or creates data while the backup store is unchanged. */
  async function expectStaysEmpty(cluster: TestCluster): Promise<void> {
    const check = () => {
      for (const node of cluster.nodes) {
        expect(node.etcdPids).toEqual([]);
        expect(listDirectory(node.dataDir).filter((name) => name.startsWith('member'))).toEqual([]);
        expect(node.e2dPid, node.log).not.toBeNull();
      }
    };
    await staysTrue(check, { forMs: observeMs });
  }

  /** Checks that the node waits because of `rule`, and returns its reason and remedy. */
  async function expectWaiting(cluster: TestCluster, rule: string) {
    const [node] = [cluster.node(0)];
    // It may first wait because of other rules, such as for its peers or to read the backup store.
    await waitUntil(async () => (await node.report()).waitingFor?.rule === rule, {
      what: `e2d waits because of rule ${rule}`,
      withinMs: 30_000,
      explain: () => node.explain(),
    });
    await node.isInState(/deciding/);
    await expectStaysEmpty(cluster);
    const { waitingFor } = await node.report();
    expect(waitingFor?.rule, JSON.stringify(waitingFor)).toBe(rule);
    return waitingFor;
  }

  async function expectRestored(
    cluster: TestCluster,
    shelf: BackupStoreView,
    volume: SnapshotWithKeys,
  ): Promise<void> {
    const fingerprints = await shelf.fingerprints();
    await cluster.isHealthy();
    const lineage = await newLineage(cluster, library.lineage);
    await expectSameKeys(cluster, volume);
    await expectNewLineageSnapshot(shelf, lineage, { fingerprints });
  }

  test('a missing directory: e2d waits (S1), and restores once it exists', async () => {
    const { directory, shelf } = copyOf(library);
    renameSync(directory, `${directory}.away`);
    const cluster = startCluster(shelf);
    await expectWaiting(cluster, 'S1');
    renameSync(`${directory}.away`, directory);
    await expectRestored(cluster, shelf, library.newer);
  });

  test('restore policy manual: three nodes wait for the restore command (S4)', async () => {
    const { shelf } = copyOf(library);
    const cluster = startCluster(shelf, 3, ['--restore-policy', 'manual']);
    await cluster.node(0).hasLogged(/restore policy is manual/, 30_000);
    const waiting = await expectWaiting(cluster, 'S4');
    expect(waiting?.command).toContain('e2d restore');
    const { dataDir } = cluster.node(0);
    const { id } = library.older.snapshot;
    const approved = await runE2d(
      ...['restore', id, '--yes', '--lineage', library.lineage, '--data-dir', dataDir],
      ...longTimeoutFlags,
      ...shelf.flags.slice(0, 2),
    );
    expect(approved, approved.stderr).toMatchObject({ code: 0 });
    await expectRestored(cluster, shelf, library.older);
    // The history that the operator discarded must not count as a second lineage to choose from.
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    cluster.start();
    expect((await expectWaiting(cluster, 'S4'))?.sentence).toContain('restore policy is manual');
  });

  test('a drill restored alongside a live cluster is never mistaken for that cluster', async () => {
    const { directory, shelf } = copyOf(library, [library.older]);
    const cluster = startCluster(shelf, 1, ['--restore-policy', 'manual']);
    await expectWaiting(cluster, 'S4');
    const { dataDir } = cluster.node(0);
    const approved = await runE2d(
      ...['restore', 'latest', '--yes', '--lineage', library.lineage, '--data-dir', dataDir],
      ...longTimeoutFlags,
    );
    expect(approved, approved.stderr).toMatchObject({ code: 0 });
    const later = copyOf(library, [library.newer]);
    cpSync(later.directory, directory, { recursive: true });
    await expectRestored(cluster, shelf, library.older);
    await cluster.node(0).killBoth();
    await cluster.node(0).loseDisk();
    // Delete the machine's own records, which would tell it that it belongs to the drill.
    rmSync(join(dataDir, '../machine'), { recursive: true, force: true });
    cluster.start();
    const waiting = await expectWaiting(cluster, 'S6');
    expect(waiting?.sentence).toContain('several lineages');
    expect(waiting?.command).toContain('e2d restore ID');
  });

  test('a new machine waits for an operator, because the old one may only be powered off (S2)', async () => {
    const { directory } = copyOf(library);
    const waiting = await expectWaiting(startCluster(testStoreAt(directory, directory, [])), 'S2');
    expect(waiting?.sentence).toContain('may still have data');
    expect(waiting?.command).toContain('e2d restore latest');
  });

  /** Starts a node whose only snapshot is damaged, and checks that it waits. */
  async function expectWaitingWithOnly(damage: Damage) {
    const { directory, shelf } = copyOf(library, [library.newer]);
    damages[damage](join(directory, library.newer.snapshot.id));
    const before = await shelf.fingerprints();
    const cluster = startCluster(shelf);
    await cluster.node(0).isInState(/deciding|restoring/);
    await expectStaysEmpty(cluster);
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
    return { directory, shelf, cluster };
  }

  // A short file may still be being copied, and a newer etcd can open its own snapshot. Falling
  // back automatically would discard writes that are not known to be lost.
  const uncertainDamages: readonly Damage[] = ['truncated', 'of a newer etcd'];
  const certainDamages = (Object.keys(damages) as Damage[]).filter(
    (damage) => !uncertainDamages.includes(damage),
  );

  test.each(certainDamages)(
    'the only snapshot is %s: e2d never starts an empty cluster',
    async (damage) => {
      await expectWaitingWithOnly(damage);
    },
  );

  test.each(uncertainDamages)(
    'S1: the only or newest snapshot is %s: e2d waits, and restores the one before it on request',
    async (damage) => {
      const { directory, shelf, cluster } = await expectWaitingWithOnly(damage);
      const { id } = library.newer.snapshot;
      const older = library.older.snapshot.id;
      renameSync(join(copyOf(library, [library.older]).directory, older), join(directory, older));
      await expect
        .poll(async () => (await cluster.node(0).report()).waitingFor?.sentence)
        .toContain(`may be newer than ${older}`);
      await cluster.node(0).isInState(/awaitingOperator/);
      const waiting = await expectWaiting(cluster, 'S1');
      expect(waiting?.sentence).toContain(id);
      expect(waiting?.command).toContain('e2d restore');
      const restored = await cluster
        .node(0)
        .run('restore', older, '--yes', '--lineage', library.lineage, ...longTimeoutFlags);
      expect(restored, restored.stderr).toMatchObject({ code: 0 });
      await expectRestored(cluster, shelf, library.older);
    },
  );

  test.each(certainDamages)(
    'the newest is %s: the previous one is restored, and the log says why',
    async (damage) => {
      const { directory, shelf } = copyOf(library);
      const { id } = library.newer.snapshot;
      damages[damage](join(directory, id));
      const cluster = startCluster(shelf);
      await expectRestored(cluster, shelf, library.older);
      expect(cluster.node(0).log).toMatch(new RegExp(`(Skipped|Ignoring) snapshot ${id}: [^"]+`));
    },
  );

  test('the newest is damaged: three nodes agree on the previous one', async () => {
    const { directory, shelf } = copyOf(library);
    damages.flipped(join(directory, library.newer.snapshot.id));
    const cluster = startCluster(shelf, 3);
    await expectRestored(cluster, shelf, library.older);
  });

  test('all snapshots use another key: e2d waits, and restores once it has that key', async () => {
    const keyFile = (name: string, directory: string) => {
      writeFileSync(join(directory, name), randomBytes(32).toString('hex'), { mode: 0o600 });
      return ['--snapshot-encryption', '--snapshot-encryption-key-file', join(directory, name)];
    };
    const { directory } = copyOf(library, []);
    const encryptedLibrary = await makeSnapshotLibrary(keyFile('right', directory));
    onTestFinished(encryptedLibrary.remove);
    const copy = copyOf(encryptedLibrary);
    const shelf = testStoreAt(copy.directory, copy.directory, [
      ...presumeLost,
      ...keyFile('wrong', directory),
    ]);
    const cluster = startCluster(shelf);
    await expectWaiting(cluster, 'S1');
    // The remedy must name the key, not the backup store.
    await cluster.node(0).hasLogged(/Pass that key with --snapshot-decryption-key-file/, 10_000);
    await cluster.node(0).stop();
    cpSync(join(directory, 'right'), join(directory, 'wrong'));
    cluster.start();
    await cluster.isHealthy();
    await newLineage(cluster, encryptedLibrary.lineage);
    await expectSameKeys(cluster, encryptedLibrary.newer);
  });
});

function listDirectory(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
