import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { SeededRandom } from '../../../../src/tools/simulation/seeded-random.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2dJson } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs, etcdToolPath } from '../../../support/keyspace.ts';
import { startPlainEtcd } from '../../../support/plain-etcd.ts';
import { randomRuns } from '../../../support/samples.ts';
import { type S3TestStore, s3TestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

// A machine is reverted to an earlier copy, and a client then repeats its script with a small
// difference. Both histories end alike, so only a digest of all keys tells them apart.

const base64 = (text: string) => Buffer.from(text).toString('base64');
const backupFlags = ['--backup-delay', '1s', '--snapshot-verify-interval', 'off'];
const fastElection = ['--heartbeat-interval=20', '--election-timeout=200'];
const leases = ['7001', '7002'];

/** A null value deletes the key. */
type Write = readonly [key: string, value: string | null, lease?: string];

/** One etcd and the e2d that backs it up. */
abstract class Machine {
  readonly store: S3TestStore;
  readonly cluster: TestCluster;
  readonly node: TestNode;
  /** What the client has written in the current history. It never comes from e2d or etcd. */
  record = new Map<string, object>();
  hashCalls = 0;

  constructor(store: S3TestStore) {
    const etcdFlags = `--etcd-extra-args=${fastElection.join(' ')}`;
    const flags = [...store.shelf.access, ...backupFlags, ...presumeLost, etcdFlags];
    this.store = store;
    this.cluster = new TestCluster({ size: 1, flags });
    this.node = this.cluster.node(0);
  }

  abstract start(): Promise<void>;
  /** An abrupt stop cuts the power. `e2d backup` then keeps running, as on another machine. */
  abstract stop(isAbrupt: boolean): Promise<void>;
  abstract loseAndRestore(): Promise<void>;
  abstract report(): Promise<StatusReport>;

  destroy(): Promise<unknown> {
    return Promise.all([this.cluster.destroy(), this.store.server.close()]);
  }

  async post(path: string, body: object) {
    const request = { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`http://${this.node.endpoint}/v3/${path}`, request);
    const text = await response.text();
    expect(response.status, text).toBe(200);
    return JSON.parse(text);
  }

  async write(...script: readonly Write[]): Promise<void> {
    for (const [name, value, lease] of script) {
      const key = base64(name);
      if (value === null) {
        await this.post('kv/deleterange', { key });
        this.record.delete(key);
      } else {
        const fields = { value: base64(value), lease };
        const { header } = await this.post('kv/put', { key, ...fields });
        this.record.set(key, { ...fields, revision: header.revision });
      }
    }
  }

  async expectRecordedKeys(): Promise<void> {
    const range = await this.post('kv/range', { key: base64('a'), range_end: base64('z') });
    const found = new Map<string, object>();
    for (const { key, value, lease, mod_revision: revision } of range.kvs) {
      found.set(key, { value, lease, revision });
    }
    expect(found).toEqual(this.record);
  }

  /** Waits for what an operator would: status calls the backup up to date. */
  async isBackedUp() {
    const probe = async () => {
      const { revision } = await this.node.gateway.status();
      const { verdicts, snapshots } = await this.report();
      const isStored = snapshots?.health?.restorableRevision === revision;
      return isStored && verdicts?.backup?.state === 'up-to-date' && snapshots?.health;
    };
    const explain = async () => JSON.stringify(await this.report());
    return waitUntil(probe, { what: 'the backup is up to date', withinMs: 60_000, explain });
  }

  /** Call this before etcd exits, which resets its metrics. */
  async countHashCalls(): Promise<void> {
    const metrics = await (await fetch(`http://${this.node.endpoint}/metrics`)).text();
    expect(metrics).toMatch(/^grpc_server_started_total\{grpc_method="Range"/m);
    const calls = /^grpc_server_started_total\{grpc_method="HashKV".* (\d+)$/m.exec(metrics);
    this.hashCalls += Number(calls?.[1] ?? 0);
  }

  /** Copies the data and e2d's marker files, as a snapshot of a virtual machine does. */
  async copyDisks(from: string, to: string): Promise<void> {
    for (const name of ['data', 'machine']) {
      const path = join(dirname(this.node.dataDir), name);
      await rm(path + to, { recursive: true, force: true });
      if (existsSync(path + from)) await cp(path + from, path + to, { recursive: true });
    }
  }
}

class ManagedMachine extends Machine {
  async start(): Promise<void> {
    await this.cluster.startHealthy();
    await this.node.isSettled();
    await expect.poll(async () => (await this.report()).cluster.lineage).not.toBeNull();
  }

  async stop(isAbrupt: boolean): Promise<void> {
    await this.countHashCalls();
    await (isAbrupt ? this.node.killBoth() : this.node.stop());
  }

  async loseAndRestore(): Promise<void> {
    await this.stop(true);
    await this.node.loseDisk();
    await this.start();
  }

  report(): Promise<StatusReport> {
    return this.node.report();
  }
}

class PlainMachine extends Machine {
  #backup: BackupProcess | null = null;

  async start(): Promise<void> {
    const binDir = process.env['E2D_ETCD_BIN_DIR'] ?? '';
    await startPlainEtcd(this.cluster, this.node, binDir, { flags: fastElection });
    await this.cluster.isHealthy();
    const endpoints = ['--etcd-endpoints', `http://${this.node.endpoint}`];
    this.#backup ??= new BackupProcess([...endpoints, ...this.store.shelf.access, ...backupFlags]);
  }

  async stop(isAbrupt: boolean): Promise<void> {
    if (!isAbrupt) {
      expect(await this.#backup?.end(), this.#backup?.log).toBe(0);
      await this.#killBackup();
    }
    await this.countHashCalls();
    await this.node.killEtcd();
  }

  async loseAndRestore(): Promise<void> {
    const { dataDir, name, peerUrl } = this.node;
    const { directory } = this.cluster;
    const file = join(directory, 'export.db');
    await this.#killBackup();
    await this.stop(true);
    await this.node.loseDisk();
    const flags = ['--output', file, '--data-dir', directory, ...this.store.shelf.access];
    await callE2dJson('snapshot', 'get', 'latest', ...flags);
    const member = ['--name', `${name}`, '--initial-advertise-peer-urls', peerUrl];
    const args = [file, '--data-dir', dataDir, '--initial-cluster', `${name}=${peerUrl}`];
    execFileSync(etcdToolPath('etcdutl'), ['snapshot', 'restore', ...args, ...member], {
      stdio: 'pipe',
    });
    await rm(file);
    await this.start();
  }

  report(): Promise<StatusReport> {
    return this.#backup?.report() ?? expect.unreachable();
  }

  override destroy(): Promise<unknown> {
    return Promise.all([this.#killBackup(), super.destroy()]);
  }

  async #killBackup(): Promise<void> {
    await this.#backup?.destroy();
    this.#backup = null;
  }
}

interface Revert {
  readonly undone: readonly Write[];
  readonly repeated: readonly Write[];
  /** Follows both, and has a segment of its own. */
  readonly ending: readonly Write[];
  readonly later: readonly Write[];
  readonly hasOutage: boolean;
  readonly isAbrupt: boolean;
}

async function revert(machine: Machine, plan: Revert): Promise<void> {
  await machine.isBackedUp();
  await machine.stop(false);
  await machine.copyDisks('', '.copy');
  const copied = new Map(machine.record);
  await machine.start();
  for (const script of [plan.undone, plan.ending]) {
    await machine.write(...script);
    await machine.isBackedUp();
  }
  await machine.stop(plan.isAbrupt);
  await machine.copyDisks('.copy', '');
  machine.record = copied;
  if (plan.hasOutage) await machine.store.server.goDown();
  await machine.start();
  await machine.write(...plan.repeated, ...plan.ending);
  if (plan.hasOutage) await machine.store.server.comeUp();
  await machine.write(...plan.later);
}

function drawRevert(random: SeededRandom): Revert {
  const drawWrite = (): Write => {
    const [key, value] = [random.pick(['a', 'b', 'job']), random.pick(['on', 'off', null])];
    return random.chance(0.4) ? [key, value, random.pick(leases)] : [key, value];
  };
  const drawScript = (min: number) => Array.from({ length: random.integer(min, 4) }, drawWrite);
  const start: Write[] = [['price', 'old'], ...drawScript(2)];
  const difference = random.pick<Write>([
    ['price', 'new'],
    ['price', null],
    ['price', 'old', random.pick(leases)],
  ]);
  return {
    undone: [...start, ['price', 'old']],
    repeated: [...start, difference],
    ending: [...drawScript(1), ['job', 'done']],
    // Without later writes, both histories even end at the same revision.
    later: random.chance(0.5) ? [] : drawScript(1),
    hasOutage: random.chance(0.6),
    isAbrupt: random.chance(0.7),
  };
}

async function expectExactRestore(machine: Machine): Promise<void> {
  const { verifiedRevision, restorableRevision } = await machine.isBackedUp();
  await machine.loseAndRestore();
  await machine.expectRecordedKeys();
  expect(verifiedRevision).toBe(restorableRevision);
}

const cases = Array.from({ length: randomRuns(4) }, (_, index) => [
  ['run', 2 * index + 1, ManagedMachine] as const,
  ['backup', 2 * index + 2, PlainMachine] as const,
]).flat();

test.each(cases)('S35, S36: e2d %s survives reverts (seed %i)', async (_, seed, Kind) => {
  const machine = new Kind(await s3TestStore());
  onTestFinished(async () => void (await machine.destroy()));
  await machine.start();
  await revert(machine, {
    undone: [['price', 'old']],
    repeated: [['price', 'new']],
    ending: [['job', 'done']],
    later: [['later', '1']],
    hasOutage: true,
    isAbrupt: true,
  });
  await expectExactRestore(machine);
  const restored = Object.fromEntries(await clientPairs(machine.node.endpoint));
  expect(restored).toEqual({ price: 'new', job: 'done', later: '1' });

  const random = new SeededRandom(seed);
  for (const id of leases) await machine.post('lease/grant', { ID: id, TTL: 36_000 });
  // A lease is backed up with the first key that uses it.
  await machine.write(...leases.map((id): Write => [`holder of ${id}`, 'on', id]));
  for (const reverts of [1, 2]) {
    for (let left = reverts; left > 0; left -= 1) await revert(machine, drawRevert(random));
    await expectExactRestore(machine);
  }
  await machine.countHashCalls();
  expect(machine.hashCalls).toBe(0);
});
