import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { shuffled } from '../../../../src/adapters/gossip/random.ts';
import { SeededRandom } from '../../../../src/tools/simulation/seeded-random.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { identityOf, waitForNewLineage } from '../../../support/recovery.ts';
import {
  argumentsFor,
  Checker,
  type Keys,
  keysOf,
  Model,
  type Point,
  prefix,
  quickCommands,
  slowCommands,
  withFullStore,
} from '../../../support/restore-model.ts';
import { randomRuns } from '../../../support/samples.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import { longTimeoutFlags } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** Recorded times are accurate to one second, so a time to ask for is further from any write. */
const marginMs = 1_200;
const k = `${prefix}k`;
const allCommands = [...quickCommands, ...slowCommands];
const base64 = (text: string) => Buffer.from(text).toString('base64');

interface Segment {
  readonly path: string;
  readonly first: number;
  readonly last: number;
}

/** One node with continuous backup, and a client that tells the model what it does. */
class Run {
  readonly model = new Model();
  readonly store = fileTestStore(['--backup-delay', '1s', ...presumeLost]);
  readonly cluster = new TestCluster({ size: 1, flags: this.store.shelf.flags });
  readonly spare = new TestCluster({ size: 1 });
  readonly node = this.cluster.node(0);
  /** The backup store is full while this file exists. */
  readonly fullFlag = join(this.cluster.directory, 'full');
  readonly random: SeededRandom;
  readonly checker: Checker;
  lineage = '';
  /** Writes that have not been seen in the backup store yet. */
  pending: Point[] = [];
  #values = 0;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    const { model, node, spare, store } = this;
    // Refusals depend on timing and cause more queries, which must not change the later steps.
    const random = this.random.fork();
    this.checker = new Checker({ model, node, spare, shelf: store.shelf, random });
    node.program = withFullStore(node.program, store.directory, this.fullFlag);
  }

  async start(): Promise<void> {
    await this.cluster.startHealthy();
    await this.node.isSettled();
    this.lineage = (await identityOf(this.node)).lineage ?? '';
    await this.hasSnapshot();
  }

  async destroy(): Promise<void> {
    await Promise.all([this.cluster.destroy(), this.spare.destroy()]);
    this.store.remove();
  }

  async post(path: string, body: object): Promise<number> {
    const request = { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`http://${this.node.endpoint}/v3/${path}`, request);
    const text = await response.text();
    expect(response.status, text).toBe(200);
    return Number(JSON.parse(text).header.revision);
  }

  /** Puts a value, or deletes the key if it is null. */
  async write(key: string, value: string | null): Promise<Point> {
    const revision = await (value === null
      ? this.post('kv/deleterange', { key: base64(key) })
      : this.post('kv/put', { key: base64(key), value: base64(value) }));
    const point = this.model.recordWrite(revision, key, value);
    this.pending.push(point);
    return point;
  }

  async writeRandomly(): Promise<void> {
    for (let left = this.random.integer(2, 6); left > 0; left -= 1) {
      const key = `${prefix}${this.random.integer(0, 7)}`;
      const deletes = this.random.chance(0.4) && key in this.model.current.keys;
      this.#values += 1;
      await this.write(key, deletes ? null : `value ${this.#values}`);
    }
  }

  until<T>(what: string, probe: () => Promise<T | false | undefined>): Promise<T> {
    return waitUntil(probe, { what, withinMs: 60_000, explain: () => this.cluster.explain() });
  }

  hasSnapshot(revision = 1) {
    return this.until(`a snapshot holds revision ${revision}`, async () =>
      (await this.store.shelf.snapshots()).find(
        (one) => one.lineage === this.lineage && one.revision >= revision,
      ),
    );
  }

  async segments(): Promise<Segment[]> {
    return (await this.#changeLogFiles()).flatMap((path) => {
      const [, first, last] = /^(\d+)-(\d+)-.*\.gz$/.exec(basename(path)) ?? [];
      return first === undefined ? [] : [{ path, first: Number(first), last: Number(last) }];
    });
  }

  /** Waits until a segment holds each pending write. From then on it may not be refused. */
  async isStored(): Promise<void> {
    await this.until(`revisions ${this.pending.map(({ text }) => text)} are stored`, async () => {
      const segments = await this.segments();
      return this.pending.every(({ text }) =>
        segments.some(({ first, last }) => first <= Number(text) && Number(text) <= last),
      );
    });
    for (const point of this.pending.splice(0)) point.isCovered = true;
  }

  async quietTime(): Promise<Point> {
    await pause(marginMs);
    const point = this.model.recordTime();
    await pause(marginMs);
    return point;
  }

  /** Records a quiet time, and waits until an idle record covers it. */
  async coveredTime(): Promise<Point> {
    const [point] = await Promise.all([this.quietTime(), this.isStored()]);
    const time = point.text.replace(/[-:]/g, '');
    await this.until(`an idle record follows ${point.text}`, async () =>
      (await this.#changeLogFiles()).some(
        (path) => (/-idle-\w+-([\dT.]+Z)$/.exec(path)?.[1] ?? '') > time,
      ),
    );
    point.isCovered = true;
    return point;
  }

  /** Waits for the next lineage, which must have exactly these keys. */
  async isRestoredWith(keys: Keys): Promise<void> {
    this.lineage = await waitForNewLineage(this.cluster, this.lineage);
    await this.cluster.isHealthy();
    await this.node.isSettled();
    expect(await keysOf(this.node)).toEqual(keys);
    this.model.recordRestore(await this.post('kv/range', { key: base64(k) }), keys);
  }

  async restoreTo(point: Point): Promise<void> {
    const confirmation = ['--yes', '--lineage', this.lineage];
    const { exit, err } = await this.checker.call(
      'restore',
      ...argumentsFor(point),
      ...confirmation,
      ...longTimeoutFlags,
    );
    expect(exit, err).toBe(0);
    await this.isRestoredWith(point.state?.keys ?? {});
    await this.hasSnapshot();
  }

  async restart(): Promise<void> {
    await this.cluster.startHealthy();
    await this.node.isSettled();
    expect(await keysOf(this.node)).toEqual(this.model.current.keys);
  }

  async #changeLogFiles(): Promise<string[]> {
    const directory = join(this.store.directory, 'e2d.chain', this.lineage);
    return (await readdir(directory, { recursive: true })).map((name) => join(directory, name));
  }
}

/** A role change restarts the change log. A later time once gave the value from before it. */
async function changeRolesThenRestoreAndUndo(run: Run): Promise<void> {
  const { checker, store } = run;
  const [{ usersMark } = {}] = await store.shelf.snapshots();
  await run.write(k, 'one');
  await run.post('auth/role/add', { name: 'r' });
  await pause(7_000);
  await run.write(k, 'two');
  const tenSeconds = pause(10_000 - marginMs);
  await run.until('a snapshot holds the role', async () =>
    (await store.shelf.snapshots()).some(
      (one) => one.lineage === run.lineage && one.usersMark !== usersMark,
    ),
  );
  await run.isStored();
  for (const command of allCommands) await checker.check(command, run.model.latest(true), k);
  await tenSeconds;
  const time = await run.coveredTime();
  for (const command of quickCommands) await checker.check(command, time, k);

  const discarded = `${prefix}discarded`;
  await run.writeRandomly();
  const last = await run.write(discarded, 'only in the earlier lineage');
  await run.isStored();
  await run.restoreTo(time);
  expect((await keysOf(run.node))[k]).toBe('two');
  expect(await checker.call('snapshot', 'get-key', discarded)).toMatchObject({
    exit: 0,
    out: 'only in the earlier lineage\n',
  });
  await run.writeRandomly();
  await run.coveredTime();
  await run.restoreTo(last);
}

async function loseStoreTemporarily(run: Run): Promise<void> {
  const { directory } = run.store;
  const movedStoreDir = join(run.cluster.directory, 'store-away');
  await rename(directory, movedStoreDir);
  await run.writeRandomly();
  const time = await run.quietTime();
  await run.writeRandomly();
  await rename(movedStoreDir, directory);
  await run.isStored();
  time.isCovered = true;
}

/** The last writes are not uploaded yet, so e2d has to read them from etcd after its restart. */
async function crash(run: Run): Promise<void> {
  await run.writeRandomly();
  await run.node.killBoth();
  await run.quietTime();
  await run.restart();
}

/** `snapshot restore latest` once stopped at a gap, with exit code 0. */
async function loseFourthSegment(run: Run): Promise<void> {
  const { model, checker } = run;
  let fourth = 0;
  for (let count = 1; count <= randomRuns(26); count += 1) {
    await run.writeRandomly();
    await run.isStored();
    if (count !== 4) continue;
    fourth = model.current.revision;
    await run.quietTime();
  }
  const holdsFourth = ({ first, last }: Segment) => first <= fourth && fourth <= last;
  const lost = (await run.segments()).filter(holdsFourth);
  const reachable = Math.min(...lost.map(({ first }) => first)) - 1;
  for (const { path } of lost) await rm(path);
  for (const point of model.points) point.isCovered &&= (point.state?.revision ?? 0) <= reachable;
  for (const command of allCommands) {
    const refusal = await checker.check(command, model.latest(false));
    // The node may notice the loss at any time, and a new snapshot makes `latest` restorable.
    if ((await run.hasSnapshot()).revision >= fourth) continue;
    expect(refusal, command).toContain(`The nearest restorable point is revision ${reachable}.`);
  }
  // A running node can take an hour to notice. A restart must start a new change log at once.
  await run.node.killBoth();
  await run.restart();
  await run.hasSnapshot(model.current.revision);
}

/** A time between an automatic restore and its first snapshot once gave the restored value. */
async function loseDiskWhileStoreIsFull(run: Run): Promise<void> {
  await run.write(k, 'monday');
  await run.isStored();
  await run.node.killBoth();
  await run.node.loseDisk();
  await writeFile(run.fullFlag, '');
  run.node.start();
  await run.isRestoredWith(run.model.current.keys);
  await run.write(k, 'tuesday');
  const time = await run.quietTime();
  const lineages = (await run.store.shelf.snapshots()).map(({ lineage }) => lineage);
  expect(lineages, 'the full store took no snapshot').not.toContain(run.lineage);
  await run.checker.check('get-key', time, k);
  await rm(run.fullFlag);
  // Only the first snapshot holds this write: no segment will.
  run.pending = [];
  await run.hasSnapshot(run.model.current.revision);
  for (const command of quickCommands) await run.checker.check(command, time, k);
}

async function checkQueries({ model, checker, random }: Run): Promise<void> {
  const times = model.points.filter(({ kind }) => kind === 'time');
  const covered = model.points.filter(({ isCovered }) => isCovered);
  const others = model.points.filter((point) => !point.isCovered && point.kind !== 'time');
  const sample = (points: readonly Point[], count: number) =>
    shuffled(points, random).slice(0, randomRuns(count));
  for (const point of [
    model.latest(true),
    ...times,
    ...sample(covered, 60),
    ...sample(others, 32),
  ]) {
    for (const command of quickCommands) await checker.check(command, point);
  }
  for (const command of slowCommands) {
    for (const point of [...sample(times, 8), ...sample(model.points, 8)]) {
      await checker.check(command, point);
    }
  }
  const point = random.pick(covered.filter(({ kind }) => kind === 'revision'));
  expect(await checker.check('restore', point)).toBeNull();
  expect(await checker.restoredKeys()).toEqual(point.state?.keys);
}

/** A change log was once pruned as soon as the first requested snapshot after its start was old. */
async function requestSnapshotsThenPrune(run: Run): Promise<void> {
  const { checker, node, store } = run;
  const call = async (...args: readonly string[]) => {
    const { exit, err } = await checker.call('snapshot', ...args, '--host', node.host);
    expect(exit, err).toBe(0);
  };
  for (let count = 0; count < 8; count += 1) {
    await run.write(k, `requested ${count}`);
    await call('save');
    await pause(marginMs);
  }
  const startMs = Date.now();
  const points = [await run.write(k, 'recent'), await run.write(k, 'more recent')];
  await run.isStored();
  const [{ usersMark } = {}] = await store.shelf.snapshots();
  await run.post('auth/role/add', { name: 'last' });
  await run.until('a snapshot holds the role', async () =>
    (await store.shelf.snapshots()).some(
      (one) => one.revision >= run.model.current.revision && one.usersMark !== usersMark,
    ),
  );
  await run.write(k, 'in the next log');
  await run.isStored();
  const window = `${Math.ceil((Date.now() - startMs) / 1_000) + 1}s`;
  const tiers = ['all', 'hourly', 'daily'].flatMap((tier) => [`--snapshot-keep-${tier}`, window]);
  await call('prune', '--force', ...tiers);
  for (const point of points) await checker.check('get-key', point, k);
}

const steps = [
  changeRolesThenRestoreAndUndo,
  loseStoreTemporarily,
  crash,
  loseFourthSegment,
  loseDiskWhileStoreIsFull,
];

const seeds = Array.from({ length: randomRuns(4) }, (_, index) => index + 1);

test.each(seeds)('every answer equals the model or is a refusal (seed %i)', async (seed) => {
  const run = new Run(seed);
  onTestFinished(() => run.destroy());
  await run.start();
  await run.writeRandomly();
  await run.isStored();
  for (const step of shuffled(steps, run.random)) {
    await step(run);
    await run.writeRandomly();
    await run.coveredTime();
    await run.checker.check(run.random.pick(quickCommands), run.model.latest(true));
  }
  await checkQueries(run);
  await requestSnapshotsThenPrune(run);
});
