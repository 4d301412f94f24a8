import { copyFileSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';
import {
  fixturePath,
  readFixture,
  releases,
  releasesAfterFirst,
  releasesSince030,
  releasesSince050,
  unpack,
} from '../../unit/compatibility/releases.ts';
import { callE2dIn, deadlineMs, requestLocalNode, runProgram } from './clients.ts';

const keyFlags = ['--snapshot-encryption-key-file', 'snapshot.key'];

/** A machine with a copy of the release's config file, keys and backup store. */
class Machine {
  readonly #cluster = new TestCluster({ size: 1, defaultTimeouts: true });
  readonly node: TestNode = this.#cluster.node(0);
  readonly directory = dirname(this.node.dataDir);
  readonly #storeFlags: readonly string[];

  constructor(release: string) {
    unpack(release, 'store', this.directory);
    copyFileSync(fixturePath(release, 'e2d.yaml'), join(this.directory, 'e2d.yaml'));
    this.#storeFlags = ['--snapshot-backup-url', `file://${join(this.directory, 'store')}`];
  }

  /** Runs a command on the backup store, and returns its output. */
  async e2d(...args: string[]): Promise<string> {
    const { exit, out, err } = await callE2dIn(this.directory, ...args, ...this.#storeFlags);
    expect(exit, `e2d ${args.join(' ')}: ${err}${out}`).toBe(0);
    return out;
  }

  async json(...args: string[]) {
    return JSON.parse(await this.e2d(...args, '--json'));
  }

  /** Starts e2d with the release's config file, and returns its status once etcd serves. */
  start(...flags: string[]) {
    this.#launch(...flags);
    return this.#serving();
  }

  /** The lost member had another address, so e2d asks an operator before it restores (rule S2). */
  async startAndApproveRestore(id: string, lineage: string) {
    this.#launch();
    await this.#waitFor('the node asks', async () => (await this.node.report()).needsOperator);
    const confirmation = ['--yes', '--lineage', lineage];
    await this.e2d('restore', id, '--config', 'e2d.yaml', ...confirmation, ...keyFlags);
    return this.#serving();
  }

  #launch(...flags: string[]): void {
    this.node.start('--config', 'e2d.yaml', ...this.#storeFlags, ...keyFlags, ...flags);
  }

  #serving() {
    return this.#waitFor('the node serves', async () => {
      const status = await this.node.report();
      const { etcd, quorum, cluster } = status;
      return etcd.state === 'healthy' && quorum.state === 'held' && cluster.lineage && status;
    });
  }

  /** Returns every key except e2d's own, in the form of contents.json. */
  keys() {
    const bytes = (base64 = '') => Buffer.from(base64, 'base64').toString('latin1');
    return this.#waitFor('etcd lists its keys', async () => {
      const response = await fetch(`http://${this.node.endpoint}/v3/kv/range`, {
        method: 'POST',
        body: JSON.stringify({ key: 'AA==', range_end: 'AA==' }),
      });
      const { kvs } = await response.json();
      return kvs
        .map((pair) => ({
          key: bytes(pair.key),
          value: bytes(pair.value),
          createRevision: Number(pair.create_revision),
          modRevision: Number(pair.mod_revision),
          version: Number(pair.version),
          ...(pair.lease === undefined ? {} : { hasLease: true }),
        }))
        .filter(({ key }) => !key.startsWith('/_e2d'));
    });
  }

  destroy(): Promise<void> {
    return this.#cluster.destroy();
  }

  #waitFor<T>(what: string, probe: () => Promise<T>) {
    return waitUntil(probe, { what, withinMs: deadlineMs, explain: () => this.node.explain() });
  }
}

function machineForTest(release: string): Machine {
  const machine = new Machine(release);
  onTestFinished(() => machine.destroy());
  return machine;
}

/** 3c31f5e0 read the next revision late, and recorded only a span that includes this time. */
const uncovered = { time: '2026-12-26T01:51:05.991Z', nearest: ['--to-revision', '1000000019'] };

test('S26: a time that a release recorded no state for is refused, with the nearest point', async () => {
  const machine = machineForTest('3c31f5e0');
  const get = machine.e2d(
    'snapshot',
    'get',
    '--to-time',
    uncovered.time,
    '--output',
    'db',
    ...keyFlags,
  );
  await expect(get).rejects.toThrow(`Use ${uncovered.nearest.join(' ')} or`);
});

describe.each(releases)('the backup store of %s', (release) => {
  const { node, latestKeys, snapshots, points, listed } = readFixture(release, 'contents.json');
  const hasDigests = releasesSince050.includes(release);
  const label = hasDigests ? 'verified' : 'unverified';

  test('lists the same snapshots, and verifies each of them', async () => {
    const machine = machineForTest(release);
    expect(await machine.json('snapshot', 'list')).toMatchObject(listed);
    const { verdicts, problems } = await machine.json('snapshot', 'verify', '--all');
    expect(problems).toEqual([]);
    const verified = verdicts.filter(({ sound }) => sound).map(({ id }) => id);
    expect(verified.sort()).toEqual(listed.entries.map(({ id }) => id).sort());
  });

  test(`passes a restore test, labelled ${label}`, async () => {
    const machine = machineForTest(release);
    const { id, revision } = snapshots[1];
    const { verdicts } = await machine.json('snapshot', 'verify', id, '--restore');
    const verifiedRevision = hasDigests ? revision : null;
    expect(verdicts).toMatchObject([{ id, sound: true, verifiedRevision }]);
  });

  const restores = [
    ...snapshots.map(({ name, id, revision, keys }) => {
      const flags = name.includes('CA key') ? ['--ca-key', 'ca.key'] : keyFlags;
      return { name: `the snapshot "${name}"`, args: [id, ...flags], revision, keys };
    }),
    ...points.map(({ name, time, lineage, revision, keys }) => ({
      name: `a point in time from ${name}`,
      args: [
        ...(time === uncovered.time ? uncovered.nearest : ['--to-time', time]),
        '--lineage',
        lineage,
        ...keyFlags,
      ],
      revision,
      keys,
    })),
  ];
  for (const { name, args, revision, keys } of restores) {
    test(`restores ${name}, labelled ${label}`, async () => {
      const machine = machineForTest(release);
      const { host } = machine.node;
      const member = ['--name', 'n1', '--host', host, '--peer-addr', `${host}:2380`];
      const target = [...member, '--data-dir', 'data', '--yes'];
      const receipt = await machine.json('snapshot', 'restore', ...args, ...target);
      expect(receipt.verifiedRevision).toBe(hasDigests ? revision : null);
      await machine.start();
      expect(await machine.keys()).toEqual(keys);
    });
  }

  test('restores the latest keys after the loss of all disks', async () => {
    const machine = machineForTest(release);
    // S29: a shutdown record replaces the approval. A tolerated mistake must not stop the restore.
    if (release === '1e7bd644') {
      await machine.start('--health-check-timeout', '3s', '--snapshot-keep-daily', '3d');
      expect(machine.node.log).toContain('--snapshot-keep-daily is 3 d, which is inconsistent');
    } else if (releasesSince030.includes(release)) {
      // The node waits this long for the old member before it restores.
      await machine.start('--health-check-timeout', '6s');
    } else await machine.startAndApproveRestore(listed.entries[0].id, node.lineage);
    expect(await machine.keys()).toEqual(latestKeys);
  });
});

test.each(releasesAfterFirst)('the control files of %s keep their content', async (release) => {
  const machine = machineForTest(release);
  const { control } = readFixture(release, 'contents.json');
  for (const [command, output] of Object.entries(control)) {
    const store = join(machine.directory, 'store');
    const { out, err } = await callE2dIn(machine.directory, 'ctl', '-backup-store', store, command);
    expect(out, err).toBe(`Backup Store: ${store}\n${output}`);
  }
  expect(Object.keys(control)).toEqual(['get', 'list-commands', 'list-backups']);
});

describe.each(releases)('the node of %s', (release) => {
  const { node: recorded } = readFixture(release, 'contents.json');
  let machine: Machine;
  afterAll(() => machine?.destroy());

  const receipts = () => {
    const directory = join(machine.node.dataDir, 'e2d/receipts');
    return readdirSync(directory).map((name) => readFileSync(join(directory, name), 'utf8'));
  };

  test('restarts as the same member of the same lineage, with the same keys', async () => {
    machine = new Machine(release);
    unpack(release, 'node', machine.directory);
    const before = receipts();
    const { node, etcd, cluster } = await machine.start();
    expect({
      name: node.name,
      memberId: etcd.memberId,
      clusterId: cluster.id,
      lineage: cluster.lineage,
      keys: await machine.keys(),
    }).toEqual(recorded);
    expect(await machine.node.movedAside()).toEqual([]);
    expect(receipts()).toEqual(before);
  });

  test('returns the receipt of the restore that the release ran', async () => {
    const [receipt] = receipts();
    const { result } = JSON.parse(
      await requestLocalNode(machine.node.dataDir, { method: 'receipt' }),
    );
    expect(result.receipt).toMatchObject(JSON.parse(receipt!));
  });

  if (release !== 'e8a18a6') {
    test('serves the e2db application that wrote its namespace', async () => {
      const application = fixturePath('3c31f5e0', 'shop.mjs');
      const command = [process.execPath, application, 'use', `http://${machine.node.endpoint}`];
      const { stdout, stderr } = await runProgram(command, machine.directory);
      expect(stdout, stderr).toBe('ok\n');
    });
  }

  test('continues to back up into the same lineage', async () => {
    await machine.node.gateway.put('/app/upgraded', 'yes', deadlineMs);
    const { host } = machine.node;
    const flags = ['--config', 'e2d.yaml', '--host', host, '--client-addr', `${host}:2379`];
    const { record } = await machine.json('snapshot', 'save', ...flags, ...keyFlags);
    expect(record.lineage).toBe(recorded.lineage);
  });
});
