import { randomBytes } from 'node:crypto';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { aliveRecordKey } from '../../../../machines/backup/graph/alive-records.ts';
import { storedLineageState } from '../../../../machines/backup/stored-lineage.ts';
import { readKeysAt } from '../../../../src/adapters/etcd/data-dir/database-keys.ts';
import { Catalogue as OwnCatalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import { pruneStore } from '../../../../src/cluster/backup/retention/prune.ts';
import { saveSnapshot } from '../../../../src/cluster/backup/snapshots/save-snapshot.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { MemoryStore } from '../../../support/memory-store.ts';
import {
  buildRelease,
  lastReplayingCommit as commit,
  hasCommit,
} from '../../../support/other-e2d.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { smallSnapshotLike } from '../../../support/small-snapshot.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { type TestNode, testedE2d } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { keyOf } from '../../../unit/cluster/backup/formats/samples.ts';
import {
  buildRecord,
  defaultPolicy,
  NOW_MS,
  type RecordOverrides,
} from '../../../unit/cluster/backup/listing/build-entries.ts';
import { deadlineMs, runProgram } from '../../compatibility/clients.ts';

type Program = TestNode['program'];

/** 0.5.0, the last release that cannot read a snapshot of version 2. */
const unsupported = /has version 2, which this e2d does not support/;
const keepOne = ['--snapshot-keep-count', '1', '--force'];

function prepare() {
  const cluster = new TestCluster({ size: 1 });
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  onTestFinished(() => cluster.destroy());
  const [key, output] = [join(cluster.directory, 'key'), join(cluster.directory, 'latest.db')];
  writeFileSync(key, randomBytes(32), { mode: 0o600 });
  const access = [...shelf.access, '--snapshot-encryption-key-file', key];
  const node = cluster.node(0);
  const until = <T>(what: string, probe: () => Promise<T | false | undefined>) =>
    waitUntil(probe, { what, withinMs: deadlineMs, explain: () => cluster.explain() });
  const snapshot = (program: Program, ...args: string[]) =>
    runProgram([...program, 'snapshot', ...args], cluster.directory);
  return {
    ...{ cluster, node, shelf, until, snapshot },
    flags: [...access, '--backup-delay', '1s', '--snapshot-verify-interval', 'off'],
    put: (value: string) => until('etcd accepts a write', () => node.gateway.put('/mark', value)),
    /** Resolves to the last value in the backup, or rejects with the command's error. */
    async latest(program: Program) {
      const file = `${output}.${randomBytes(4).toString('hex')}`;
      const { code, stderr } = await snapshot(
        program,
        'get',
        'latest',
        '--output',
        file,
        ...access,
      );
      if (code !== 0) throw new Error(stderr);
      const markOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();
      return (await readKeysAt(file, { revision: Infinity, markOf }))?.get('/mark');
    },
  };
}

describe.skipIf(!hasCommit(commit))('0.5.0 and a compressed, encrypted snapshot', () => {
  let released: Program;
  let source: string;
  beforeAll(async () => {
    source = temporaryDirectory('released');
    released = await buildRelease(commit, source);
    copyFileSync(
      new URL('../../../../tsconfig.json', import.meta.url),
      join(source, 'tsconfig.json'),
    );
  });

  test.each([
    { who: 'new machines', lineages: [], hasCopy: false },
    { who: 'new machines alongside a copy', lineages: [], hasCopy: true },
    { who: "the parent's machines", lineages: ['oak'], hasCopy: false },
    { who: 'its own machines', lineages: ['elm', 'oak'], hasCopy: false },
  ])('S1: its parent is not restored automatically on $who', async ({ lineages, hasCopy }) => {
    const load = (name: string) => import(join(source, `src/cluster/backup/listing/${name}.ts`));
    const { Catalogue } = await load('read-catalogue');
    const { candidatesIn, toStoreReading } = await load('read-store');
    const [objects, key] = [new MemoryStore(), keyOf(1)];
    const store = objects.open();
    const save = (compression: 'gzip' | 'none', record: RecordOverrides) =>
      saveSnapshot({ ...smallSnapshotLike(buildRecord(record)), store, key, compression });
    const nodes = { gossipLabel: 'prod', peerUrls: [], names: [] };
    const read = async () => {
      const listing = await new Catalogue(store).list({ signal: new AbortController().signal });
      const requester = { lineages, nodes, etcdVersion: '3.6.14' };
      return toStoreReading(listing, candidatesIn(listing, { keys: [key] }, requester));
    };
    const { id: snapshotId, lineage, revision } = await save('none', { gossipLabel: 'prod' });
    const restored = { parent: { lineage, snapshotId, revision }, revision: 10 ** 9 };
    if (hasCopy) {
      await save('none', { ...restored, lineage: 'copy', gossipLabel: 'test' });
      objects.put(aliveRecordKey({ lineage, other: 'copy', number: 1 }), '');
    }
    expect(await read()).toMatchObject({ fact: 'snapshot', origin: { lineage } });
    await save('gzip', { ...restored, lineage: 'elm', gossipLabel: 'prod' });
    expect(await read()).toMatchObject({
      fact: 'inDoubt',
      sentence: expect.stringMatching(unsupported),
    });
  });

  test.each([
    { compressed: 1, isOldKept: false, refusal: /cannot tell which to restore: oak, elm/ },
    { compressed: 2, isOldKept: false, refusal: unsupported },
    { compressed: 3, isOldKept: true, refusal: unsupported },
  ])(
    'S1: pruning hides none of $compressed from it',
    async ({ compressed, isOldKept, refusal }) => {
      const load = (name: string) => import(join(source, `src/cluster/backup/listing/${name}.ts`));
      const { Catalogue } = await load('read-catalogue');
      const { BackupReader } = await load('backup-reader');
      const [store, key, { signal }] = [new MemoryStore().open(), keyOf(1), new AbortController()];
      let step = 0;
      const save = async (compression: 'gzip' | 'none', more: RecordOverrides) => {
        step += 1;
        const place = { takenAtMs: NOW_MS - (10 - step) * 1_000, revision: 100 * step };
        const record = buildRecord({ ...place, gossipLabel: 'prod', ...more });
        const listing = await new OwnCatalogue(store).list({ signal });
        const past = storedLineageState(listing, record.lineage);
        return saveSnapshot({ ...smallSnapshotLike(record), past, store, key, compression });
      };
      const { id: snapshotId, lineage, revision } = await save('none', {});
      const restored = { lineage: 'elm', parent: { lineage, snapshotId, revision } };
      const old = await save('none', restored);
      for (let count = 0; count < compressed; count += 1) await save('gzip', restored);
      await pruneStore(new OwnCatalogue(store), {
        ...{ signal, lineage: 'elm', nowMs: NOW_MS, force: true, keys: [key] },
        ...{ policy: { ...defaultPolicy, count: 1 }, underTestId: isOldKept ? old.id : null },
      });
      const snapshots = { catalogue: new Catalogue(store), keys: [key] };
      const backup = await BackupReader.open(snapshots, { signal });
      const request = { kind: 'latest', ...(isOldKept && { from: old.id }) };
      expect(
        await backup.plan(request, { lineages: [lineage], etcdVersion: '3.6.14' }),
      ).toMatchObject({
        kind: 'refusal',
        message: expect.stringMatching(refusal),
      });
    },
  );

  test('S1: a node neither passes over it nor prunes it, and keeps backing up', async () => {
    const { node, shelf, flags, put, until, snapshot, latest } = prepare();
    const store = async (value: string) => {
      const revision = await put(value);
      await until(`"${value}" is stored`, async () => {
        const { snapshots } = await node.report();
        return (snapshots?.health?.restorableRevision ?? 0) >= revision;
      });
    };
    const start = async (program: Program, value: string) => {
      node.program = program;
      node.start(...flags);
      await node.isSettled();
      await store(value);
    };
    const save = async () => {
      const local = [
        '--data-dir',
        node.dataDir,
        '--host',
        node.host,
        '--client-addr',
        node.endpoint,
      ];
      const { code, stdout, stderr } = await snapshot(node.program, 'save', ...local, '--json');
      expect(code, stderr).toBe(0);
      return JSON.parse(stdout).record;
    };
    await start(released, 'before');
    await node.killE2d();
    await start(testedE2d, 'upgraded');
    const { id, lineage, version } = await save();
    expect(version).toBe(2);
    await node.killE2d();
    await expect(latest(released)).rejects.toThrow(unsupported);
    const empty = new TestCluster({ size: 1 });
    onTestFinished(() => empty.destroy());
    empty.node(0).program = released;
    empty.node(0).start(...flags);
    await until('a node without data refuses the older snapshot', async () =>
      /may be newer than .* has version 2/.test(JSON.stringify(await empty.node(0).report())),
    );
    await empty.node(0).killE2d();
    const files = [...(await shelf.fingerprints())].filter(([key]) => key.includes(id));

    await start(released, 'downgraded');
    await save();
    await store('last');
    const pruned = await snapshot(
      released,
      'prune',
      '--lineage',
      lineage,
      ...keepOne,
      ...shelf.access,
    );
    expect(pruned.stderr).toMatch(unsupported);
    expect([...(await shelf.fingerprints())]).toEqual(expect.arrayContaining(files));
    for (const program of [released, testedE2d]) expect(await latest(program)).toBe('last');
  });

  test('S30: e2d backup can be downgraded, with or without preparation', async () => {
    const { cluster, node, shelf, flags, put, snapshot, latest } = prepare();
    await cluster.startHealthy();
    const backUp = async (program: Program, value: string, ...extra: string[]) => {
      const source = ['--etcd-endpoints', `http://${node.endpoint}`];
      const backup = new BackupProcess([...source, ...flags, ...extra], {}, program);
      onTestFinished(() => backup.destroy());
      // A first snapshot may contain the first write, but the second one is in a change log.
      for (const _ of [1, 2]) await backup.hasStored(await put(value));
      return backup;
    };
    // After a crash, the next process starts a new lineage with a snapshot.
    await (await backUp(released, 'before')).end('SIGKILL');
    await (await backUp(testedE2d, 'upgraded')).end();
    await expect(latest(released)).rejects.toThrow(unsupported);
    const [{ id, lineage, version }] = await shelf.snapshots();
    expect(version).toBe(2);
    const files = [...(await shelf.fingerprints())].filter(([key]) => key.includes(id));

    await (await backUp(released, 'downgraded')).end('SIGKILL');
    const pruned = await snapshot(
      released,
      'prune',
      '--lineage',
      lineage,
      ...keepOne,
      ...shelf.access,
    );
    expect(pruned.stderr).toMatch(unsupported);
    expect([...(await shelf.fingerprints())]).toEqual(expect.arrayContaining(files));
    for (const program of [released, testedE2d])
      await expect(latest(program)).resolves.toBe('downgraded');

    await (await backUp(testedE2d, 'upgraded again')).end();
    await (await backUp(testedE2d, 'prepared', '--snapshot-compression=false')).end();
    expect(await latest(released)).toBe('prepared');
  });
});
