import { execFileSync } from 'node:child_process';
import { cp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { shuffled } from '../../../../src/adapters/gossip/random.ts';
import { SeededRandom } from '../../../../src/tools/simulation/seeded-random.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { EtcdGateway } from '../../../support/etcd-gateway.ts';
import {
  type EtcdCluster,
  type EtcdProcess,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../support/etcd-launcher.ts';
import {
  type HeartbeatReceiver,
  startHeartbeatReceiver,
} from '../../../support/heartbeat-receiver.ts';
import { pasteSuggested } from '../../../support/paste.ts';
import {
  Checker,
  type Keys,
  keysOf,
  Model,
  type Point,
  prefix,
} from '../../../support/restore-model.ts';
import { randomRuns } from '../../../support/samples.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import { longTimeoutFlags } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

// The model of model.test.ts, for `e2d backup` on plain etcd. Here a revision can mean several
// states, so each lineage has its own model: that of the history in which it began.

/** Recorded times are accurate to one second, so a time to ask for is further from any write. */
const marginMs = 1_200;
const base64 = (text: string) => Buffer.from(text).toString('base64');

/** While the file `flag` exists, the clock of a process with these options is eight hours ahead. */
function clockAheadWhile(flag: string): string {
  const hook = `
    import { existsSync } from 'node:fs';
    const realNow = Date.now;
    const now = () => realNow() + (existsSync(${JSON.stringify(flag)}) ? 8 * 3600_000 : 0);
    globalThis.Date = new Proxy(Date, {
      construct: (real, args) => new real(...(args.length > 0 ? args : [now()])),
      get: (real, name) => (name === 'now' ? now : real[name]),
    });`;
  return `--import=data:text/javascript,${encodeURIComponent(hook)}`;
}

interface Write {
  readonly revision: number;
  readonly key: string;
  readonly value: string | null;
}

interface Lineage {
  readonly history: readonly Write[];
  /** The revisions that it may not refuse. */
  readonly covered: Set<number>;
}

function modelOf({ history, covered }: Lineage): Model {
  const model = new Model();
  for (const { revision, key, value } of history) {
    model.recordWrite(revision, key, value).isCovered = covered.has(revision);
  }
  return model;
}

class Run {
  readonly store = fileTestStore();
  readonly spare = new TestCluster({
    size: 1,
    flags: [...this.store.shelf.access, ...presumeLost],
  });
  readonly lineages = new Map<string, Lineage>();
  readonly times: { text: string; keys: Keys; isCovered: boolean }[] = [];
  readonly etcd: EtcdCluster;
  readonly random: SeededRandom;
  readonly receiver: HeartbeatReceiver;
  readonly copies: BackupProcess[] = [];
  /** The writes that the cluster has now. A restore starts a new list. */
  history: Write[] = [];
  /** The member that the client uses. */
  member: EtcdProcess;
  backup: BackupProcess;
  lineage = '';
  #values = 0;

  constructor(etcd: EtcdCluster, seed: number, receiver: HeartbeatReceiver) {
    this.etcd = etcd;
    this.receiver = receiver;
    this.member = etcd.member(0);
    this.random = new SeededRandom(seed);
    this.backup = this.startCopy();
  }

  get keys(): Keys {
    return modelOf({ history: this.history, covered: new Set() }).current.keys;
  }

  get revision(): number {
    return this.history.at(-1)?.revision ?? 1;
  }

  get endpointFlags(): readonly string[] {
    return ['--etcd-endpoints', this.etcd.clientUrls.join(), ...this.store.shelf.access];
  }

  get wrongClockFlag(): string {
    return join(this.spare.directory, 'clock-is-ahead');
  }

  /** Runs a snapshot command as a user would, who knows no lineage. */
  call(...args: readonly string[]) {
    return callE2d('snapshot', ...args, ...this.store.shelf.access);
  }

  startCopy(flags = ['--snapshot-verify-interval', 'off']): BackupProcess {
    const copy = new BackupProcess([...this.endpointFlags, ...flags], {
      NODE_OPTIONS: clockAheadWhile(this.wrongClockFlag),
      E2D_HEARTBEAT_URL: this.receiver.url,
    });
    this.copies.push(copy);
    return copy;
  }

  async destroy(): Promise<void> {
    await Promise.all(this.copies.map((copy) => copy.destroy()));
    await Promise.all([this.etcd.stop(), this.spare.destroy(), this.receiver.close()]);
    this.store.remove();
  }

  async post(path: string, body: object = {}, member = this.member) {
    const request = { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${member.clientUrl}/v3/${path}`, request);
    const text = await response.text();
    expect(response.status, text).toBe(200);
    return JSON.parse(text);
  }

  async write(count = this.random.integer(2, 5)): Promise<void> {
    for (let left = count; left > 0; left -= 1) {
      const key = `${prefix}${this.random.integer(0, 7)}`;
      this.#values += 1;
      const value = this.random.chance(0.3) && key in this.keys ? null : `value ${this.#values}`;
      await this.set(key, value);
    }
  }

  async set(key: string, value: string | null): Promise<void> {
    const { header } = await (value === null
      ? this.post('kv/deleterange', { key: base64(key) })
      : this.post('kv/put', { key: base64(key), value: base64(value) }));
    this.history.push({ revision: Number(header.revision), key, value });
  }

  /** Waits until a copy has caught up, and returns its lineage. */
  async follows(copy: BackupProcess, options: { readonly notIn?: string } = {}): Promise<string> {
    const name = await copy.hasStored(this.revision, options);
    const lineage = this.lineages.get(name) ?? { history: this.history, covered: new Set() };
    expect(lineage.history, `lineage ${name} has one history\n${copy.log}`).toBe(this.history);
    this.lineages.set(name, lineage);
    return name;
  }

  /** Writes, and waits until the copies have stored that. From then on it may not be refused. */
  async writeAndStore(copies = [this.backup]): Promise<void> {
    const from = this.history.length;
    await this.write();
    for (const copy of copies) {
      const lineage = this.lineages.get(await this.follows(copy));
      for (const { revision } of this.history.slice(from)) lineage?.covered.add(revision);
    }
  }

  async expectSameLineage(): Promise<void> {
    expect(await this.follows(this.backup), this.backup.log).toBe(this.lineage);
  }

  async expectNewLineage(cause: RegExp): Promise<void> {
    this.lineage = await this.follows(this.backup, { notIn: this.lineage });
    const line = this.backup.log
      .split('\n')
      .find((one) => one.includes(`new lineage ${this.lineage}`));
    expect(line, this.backup.log).toMatch(cause);
  }

  async recordTime(isCovered: boolean): Promise<void> {
    await pause(marginMs);
    this.times.push({ text: new Date().toISOString(), keys: this.keys, isCovered });
    await pause(marginMs);
  }

  /** Kills the member that the backup reads from, and lets the client use another. */
  async killSource(url: string): Promise<EtcdProcess> {
    const source = this.etcd.members.find(({ clientUrl }) => clientUrl === url) as EtcdProcess;
    await source.kill();
    this.member = this.etcd.members.find((one) => one !== source) as EtcdProcess;
    await waitUntilEtcdHealthy(this.member);
    return source;
  }

  async restartEtcd(meanwhile: (member: EtcdProcess) => Promise<void>): Promise<void> {
    const { members } = this.etcd;
    await Promise.all(members.map((member) => member.kill()));
    await Promise.all(members.map(meanwhile));
    for (const member of members) member.restart();
    await Promise.all(members.map((member) => waitUntilEtcdHealthy(member)));
  }

  /** Gives the cluster a different history, but the same ID and no earlier revision or term. */
  async forgeHistory(kept: readonly Write[], reset: (member: EtcdProcess) => Promise<void>) {
    const before = await this.post('maintenance/status');
    const count = this.history.length - kept.length;
    await this.restartEtcd(reset);
    this.history = [...kept];
    await this.write(count);
    for (;;) {
      const now = await this.post('maintenance/status');
      expect(now.header).toMatchObject({
        cluster_id: before.header.cluster_id,
        revision: before.header.revision,
      });
      if (Number(now.raftTerm) < Number(before.raftTerm)) await this.restartEtcd(async () => {});
      else if (Number(now.raftIndex) > Number(before.raftIndex)) return;
      else await this.post('lease/grant', { TTL: 3_600 });
    }
  }
}

async function loseMember(run: Run): Promise<void> {
  const source = await run.killSource((await run.backup.report()).etcd.clientUrl);
  await run.writeAndStore();
  await run.expectSameLineage();
  source.restart();
  await waitUntilEtcdHealthy(source);
}

async function compactPastBackup(run: Run): Promise<void> {
  const { clientUrl } = (await run.backup.report()).etcd;
  run.backup.signal('SIGSTOP');
  const source = await run.killSource(clientUrl);
  await run.write();
  await run.recordTime(false);
  await run.write();
  await run.post('kv/compaction', { revision: run.revision, physical: true });
  run.backup.signal('SIGCONT');
  await run.expectNewLineage(/compacted/);
  source.restart();
  await waitUntilEtcdHealthy(source);
}

async function crashAndLoseState(run: Run): Promise<void> {
  const [early, late] = [`${prefix}deleted before the gap`, `${prefix}deleted in the gap`];
  for (const value of ['old', null, 'current']) await run.set(late, value);
  for (const value of ['early', null]) await run.set(early, value);
  await run.follows(run.backup);
  await run.write();
  await run.backup.destroy();
  await run.write();
  await run.set(late, null);
  await run.recordTime(false);
  await run.write();
  run.backup = run.startCopy();
  await run.expectNewLineage(/did not stop cleanly/);
  await restoreAsSuggested(run, early, 'early', run.endpointFlags);
  const preview = await restoreAsSuggested(run, late, 'current', [
    ...['--state-dir', run.backup.stateDir],
    ...['--etcd-endpoints', run.etcd.clientUrls.join()],
  ]);
  expect(preview).toContain('The deletion fell into a gap');
}

/** Follows the advice of `restore-keys`, checks the value in etcd, and returns the preview. */
async function restoreAsSuggested(run: Run, key: string, value: string, flags: readonly string[]) {
  const { err } = await callE2d('snapshot', 'restore-keys', key, ...flags);
  expect(await pasteSuggested(err), err).toMatchObject({ exit: 0 });
  const [stored] = (await run.post('kv/range', { key: base64(key) })).kvs;
  expect(stored.value, err).toBe(base64(value));
  run.history.push({ revision: Number(stored.mod_revision), key, value });
  return err;
}

async function stepClock(run: Run): Promise<void> {
  await writeFile(run.wrongClockFlag, '');
  await run.writeAndStore();
  await rm(run.wrongClockFlag);
  await run.writeAndStore();
}

/** Both find the same handover. The copy that continues the lineage then outlives the other. */
async function startTwoCopies(run: Run): Promise<void> {
  await run.write();
  expect(await run.backup.end(), run.backup.log).toBe(0);
  await run.write();
  const copies = [run.startCopy(), run.startCopy()];
  const names = await Promise.all(copies.map((copy) => run.follows(copy)));
  expect(
    names.filter((name) => name === run.lineage),
    copies[0]?.log,
  ).toHaveLength(1);
  await run.writeAndStore(copies);
  run.backup = copies[names.indexOf(run.lineage)] as BackupProcess;
  await copies.find((copy) => copy !== run.backup)?.destroy();
  await run.recordTime(true);
  await run.writeAndStore();
}

async function replaceCluster(run: Run): Promise<void> {
  // Only the lineage that started last is compared, and that may be of a copy that was killed.
  if (run.lineage !== [...run.lineages.keys()].at(-1)) {
    expect(await run.backup.end(), run.backup.log).toBe(0);
    run.backup = run.startCopy();
    run.lineage = await run.follows(run.backup);
    await run.writeAndStore();
  }
  expect(await run.backup.end(), run.backup.log).toBe(0);
  const hadKeys = Object.keys(run.keys).length > 0;
  await run.forgeHistory([], (member) => member.wipe());
  await run.recordTime(false);
  run.backup = run.startCopy();
  await run.expectNewLineage(/different keys|compacted/);
  const { snapshots } = await run.backup.report();
  expect(snapshots?.health?.dataLoss !== undefined, 'S40').toBe(hadKeys);
  expect(await run.call('verify', '--accept', run.lineage)).toMatchObject({ exit: 0 });
}

/** The histories differ only in their last few changes. */
async function rollBackDisks(run: Run): Promise<void> {
  const copyOf = ({ dataDir }: EtcdProcess) => `${dataDir}.copy`;
  await run.restartEtcd((member) => cp(member.dataDir, copyOf(member), { recursive: true }));
  const kept = [...run.history];
  await run.writeAndStore();
  await run.expectSameLineage();
  run.backup.signal('SIGSTOP');
  await run.forgeHistory(kept, async (member) => {
    await member.wipe();
    await cp(copyOf(member), member.dataDir, { recursive: true });
  });
  await run.recordTime(false);
  run.backup.signal('SIGCONT');
  await run.expectNewLineage(/different keys/);
}

async function checkKeyAt(run: Run, keys: Keys, at: string, isCovered: boolean): Promise<void> {
  for (const key of Object.keys({ ...keys, ...run.keys }).slice(0, randomRuns(12))) {
    const answer = await callE2d('snapshot', 'get-key', key, '--at', at, ...run.endpointFlags);
    const isAbsent = answer.err.includes(`The key ${key} was not found`);
    const label = `${key} at ${at}: ${answer.err}`;
    if (answer.exit === 0 || isAbsent) {
      expect(isAbsent ? undefined : answer.out.trimEnd(), label).toBe(keys[key]);
    } else {
      expect(answer.err).toMatch(/Cannot read the data at /);
      expect(isCovered, label).toBe(false);
    }
  }
}

async function checkQueries(run: Run): Promise<void> {
  const { random, spare, store } = run;
  for (const { text, keys, isCovered } of run.times) await checkKeyAt(run, keys, text, isCovered);
  for (const [name, lineage] of run.lineages) {
    const model = modelOf(lineage);
    const context = { model, random, spare, node: spare.node(0), shelf: store.shelf };
    const checker = new Checker({ ...context, flags: ['--lineage', name] });
    const covered = model.points.filter(({ isCovered }) => isCovered);
    const start = (await store.shelf.snapshots()).findLast((one) => one.lineage === name);
    const isEarlier = ({ text }: Point) => Number(text) < (start?.revision ?? 0);
    const sample = shuffled(model.points, random).slice(0, randomRuns(16));
    // Another lineage may have such a revision, with different data.
    for (const { text } of sample.filter(isEarlier)) {
      const { err } = await checker.call('snapshot', 'get-key', `${prefix}0`, '--at', text);
      expect(err).toContain('has no snapshot from before that point');
    }
    const others = sample.filter((point) => !isEarlier(point));
    for (const point of [...covered, ...others]) {
      await checker.check(random.pick(['get-key', 'diff'] as const), point);
    }
    expect(await checker.check('get', random.pick(covered))).toBeNull();
  }
}

interface Range {
  readonly lineage: string;
  readonly fromRevision: number;
  readonly toRevision: number;
  readonly from: string;
  readonly to: string;
  readonly isUndated?: true;
}

/** Passes what `log` and `--ranges` show to other commands, and follows their advice. */
async function checkTimeline(run: Run): Promise<void> {
  const ranges: Range[] = JSON.parse((await run.call('list', '--ranges', '--json')).out).ranges;
  const snapshots = await run.store.shelf.snapshots();
  const keysIn = (lineage: string, revision: number) =>
    modelOf(run.lineages.get(lineage) ?? expect.unreachable(lineage)).stateAt(revision).keys;
  /** Returns the different states that a revision or `ID@REVISION` can mean. */
  const statesAt = (name: string): Keys[] => {
    const revision = Number(name.split('@').at(-1));
    const named = snapshots.filter(({ id }) => name.startsWith(`${id}@`));
    const holding = ranges.filter(
      (one) => one.fromRevision <= revision && revision <= one.toRevision,
    );
    const states = (named.length > 0 ? named : holding).map((one) => keysIn(one.lineage, revision));
    return states.filter(
      (one, at) => !states.slice(0, at).some((other) => isDeepStrictEqual(one, other)),
    );
  };
  const sample = <T>(all: readonly T[]) => shuffled(all, run.random).slice(0, randomRuns(16));
  const valueAt = async (key: string, at: string) => {
    const { exit, out, err } = await run.call('get-key', key, '--at', at);
    if (exit !== 0) expect(err, `${key} at ${at}`).toContain(`The key ${key} was not found`);
    return exit === 0 ? out.trimEnd() : undefined;
  };
  const checkRevision = async (key: string, revision: string) => {
    const [state, ...others] = statesAt(revision);
    if (others.length === 0) return expect(await valueAt(key, revision)).toBe(state?.[key]);
    const { err } = await run.call('get-key', key, '--at', revision);
    const choices = [...err.matchAll(/--at (\S+@\d+)/g)].map(([, name = '']) => name);
    expect(choices.length, `revision ${revision}: ${err}`).toBeGreaterThan(1);
    for (const name of choices) expect(await valueAt(key, name)).toBe(statesAt(name)[0]?.[key]);
  };
  for (const { lineage, fromRevision, toRevision, from, to, isUndated } of sample(ranges)) {
    const key = `${prefix}0`;
    await checkRevision(key, String(run.random.pick([fromRevision, toRevision])));
    const within = Array.from(
      { length: toRevision - fromRevision + 1 },
      (_, at) => fromRevision + at,
    );
    const values = within.map((revision) => keysIn(lineage, revision)[key]);
    if (!isUndated) expect(values).toContain(await valueAt(key, run.random.pick([from, to])));
  }
  const log = await run.call('log', '--since', '24h');
  const writes = [...log.out.matchAll(/^(\S+) {2}(\d+) {2}put +(\S+) {2}/gm)];
  expect(writes, log.out).not.toEqual([]);
  const changes = [...log.out.matchAll(/^(\S+) {2}(\d+) {2}(?:put|delete) +(\S+)/gm)];
  for (const [, time = '', revision = '', key = ''] of sample(writes)) {
    await checkRevision(key, revision);
    // The times of a wrong clock are refused.
    if (Date.parse(time) > Date.now()) continue;
    // Several changes can share a millisecond, and the last one can be a deletion.
    const last = changes.findLast((one) => one[1] === time && one[3] === key)?.[2] ?? '';
    const values = statesAt(last).map((state) => state[key]);
    expect(values).toContain(await valueAt(key, time));
  }
  const advice = log.err.split('\n').filter((line) => line.includes('run: e2d'));
  expect(advice, log.out).not.toEqual([]);
  for (const line of advice) {
    const [, ...names] = /diff (\S+) (\S+)/.exec(line) ?? [];
    const [before = {}, after = {}] = names.map((name) => statesAt(name)[0]);
    const changed = Object.keys({ ...before, ...after }).filter(
      (key) => before[key] !== after[key],
    );
    const { exit, out, err } = await pasteSuggested(line);
    expect({ exit, keys: out.match(/(?<=^. ).*/gm) ?? [] }, `${line}\n${err}`).toEqual({
      exit: 0,
      keys: changed.sort(),
    });
  }
}

/** As a distribution restores: with etcd's own code, which checks the hash and does not bump. */
async function restoreWithEtcdutl(run: Run): Promise<void> {
  const { text, keys } = run.times.findLast(({ isCovered }) => isCovered) ?? expect.unreachable();
  const file = join(run.spare.directory, 'before.db');
  const request = ['--to-time', text, '--bump-revision', '1000000000', '--output', file];
  await callE2dJson(
    'snapshot',
    'get',
    ...request,
    ...run.store.shelf.access,
    '--data-dir',
    run.spare.directory,
  );
  const etcdutl = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', 'etcdutl');
  const cluster = run.etcd.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  await run.restartEtcd(async ({ name, peerUrl, dataDir }) => {
    await rm(dataDir, { recursive: true });
    const member = ['--name', name, '--initial-advertise-peer-urls', peerUrl];
    const args = [file, '--data-dir', dataDir, '--initial-cluster', cluster, ...member];
    execFileSync(etcdutl, ['snapshot', 'restore', ...args], { stdio: 'pipe' });
  });
  const gateway = new EtcdGateway(new URL(run.member.clientUrl).host);
  onTestFinished(() => gateway.close());
  expect(await keysOf({ gateway })).toEqual(keys);
  const { revision } = await gateway.status();
  expect(revision).toBeGreaterThan(1_000_000_000);
  const first = revision - Object.keys(keys).length + 1;
  run.history = Object.entries(keys).map(([key, value], at) => ({
    revision: first + at,
    key,
    value,
  }));
  await run.expectNewLineage(/cannot be continued/);
  await run.writeAndStore();
}

async function restoreIntoManagedCluster(run: Run): Promise<void> {
  expect(await run.backup.end(), run.backup.log).toBe(0);
  const node = run.spare.node(0);
  node.start();
  const { sentence } = await waitUntil(
    async () => {
      const { needsOperator, waitingFor } = await node.report();
      return needsOperator && waitingFor;
    },
    { what: 'the node waits for an operator', withinMs: 60_000, explain: () => node.explain() },
  );
  expect(sentence).toContain('written by e2d backup');
  expect(node.etcdPids).toEqual([]);
  const restore = () =>
    callE2d(
      ...['restore', 'latest', '--yes', '--lineage', run.lineage, '--data-dir', node.dataDir],
      ...longTimeoutFlags,
    );
  expect((await restore()).err).toContain('Refusing to start a second cluster');
  await Promise.all(run.etcd.members.map((member) => member.kill()));
  const { exit, err } = await restore();
  expect(exit, err).toBe(0);
  await run.spare.isHealthy();
  expect(await keysOf(node)).toEqual(run.keys);
}

const steps = [
  loseMember,
  compactPastBackup,
  crashAndLoseState,
  startTwoCopies,
  replaceCluster,
  rollBackDisks,
  stepClock,
];

const seeds = Array.from({ length: randomRuns(4) }, (_, index) => index + 1);

test.each(seeds)('S26: e2d backup never mixes two histories (seed %i)', async (seed) => {
  const run = new Run(await startEtcdCluster(3), seed, await startHeartbeatReceiver());
  onTestFinished(() => run.destroy());
  await run.expectNewLineage(/no earlier one/);
  await run.writeAndStore();
  for (const step of shuffled(steps, run.random)) {
    await step(run);
    await run.writeAndStore();
    await run.recordTime(true);
    await run.writeAndStore();
    await checkKeyAt(run, run.keys, 'now', true);
  }
  await run.backup.until('a heartbeat arrives', async () => run.receiver.requests.length > 0);
  await checkQueries(run);
  await checkTimeline(run);
  await restoreWithEtcdutl(run);
  const replay = await callE2d('replay', '--state-dir', run.backup.stateDir);
  expect(replay).toMatchObject({ exit: 0, out: expect.stringContaining('no decision differs') });
  await restoreIntoManagedCluster(run);
});
