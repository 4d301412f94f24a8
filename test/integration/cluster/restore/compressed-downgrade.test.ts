import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { readKeysAt } from '../../../../src/adapters/etcd/data-dir/database-keys.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { buildRelease, hasCommit } from '../../../support/other-e2d.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { type TestNode, testedE2d } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { deadlineMs, runProgram } from '../../compatibility/clients.ts';

type Program = TestNode['program'];

/** 0.5.0, the last release that cannot read a snapshot of version 2. */
const commit = 'def9c09b5';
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
  beforeAll(async () => {
    released = await buildRelease(commit, temporaryDirectory('released'));
  });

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
