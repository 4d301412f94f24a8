import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { watch } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { lockKey, requestsKey } from '../../../src/adapters/etcd/e2d-keys/keys.ts';
import { TestCluster } from '../../support/cluster.ts';
import { cacheDir, etcd35, etcd36 } from '../../support/etcd-versions.ts';
import { KillSwitch } from '../../support/kill-switch.ts';
import { childEnvironment, type TestNode, testedE2d } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { assertValidHistory, buildChecker, violationKinds } from './check-history.ts';
import { corruptions } from './corruptions.ts';
import { compact, readLeased, revokeLease } from './etcd-requests.ts';
import type { Operation } from './history.ts';
import { Workload } from './workload.ts';

// The tests run in order on one cluster and extend one history. Each checks the whole history so
// far, so a write that a later operation loses is found too.

const oldVersion = etcd35;
const newVersion = etcd36;
const deadlineMs = 300_000;
vi.setConfig({ testTimeout: 900_000, hookTimeout: 600_000 });

/** The step at which a learner has caught up and is about to ask for its promotion. */
const beforePromotion = /"id":"promote","src"/;
const afterRemoval = /"xstate\.done\.actor\.remove".*"kind":"done"/;

let cluster: TestCluster;
let clusterId: string;
let workload: Workload;
let killSwitch: KillSwitch;
let nodes: readonly TestNode[];

beforeAll(async () => {
  await buildChecker();
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  killSwitch = new KillSwitch();
  const flags = [
    ...['--etcd-cache-dir', cacheDir, '--etcd-version', oldVersion],
    // A killed node must not be removed just because a busy machine is slow to restart it.
    ...['--health-check-timeout', '5m', '--health-check-interval', '2s'],
  ];
  cluster = new TestCluster({ size: 3, flags });
  nodes = cluster.nodes;
  for (const node of nodes) node.program = [...killSwitch.commandPrefix, ...testedE2d];
  workload = new Workload(nodes.map(({ endpoint }) => endpoint));
  cluster.start();
  ({ clusterId } = await cluster.isHealthy(nodes, deadlineMs));
});

afterAll(async () => {
  await cluster?.destroy();
  killSwitch?.remove();
  vi.unstubAllEnvs();
});

function until<T>(what: string, probe: Parameters<typeof waitUntil<T>>[0]) {
  const explain = () => cluster.explain();
  return waitUntil<T>(probe, { what, withinMs: deadlineMs, everyMs: 250, explain });
}

function members() {
  return until('a quorum lists the members', async () => {
    const lists = nodes.map(({ gateway }) => gateway.members({ linearizable: true }));
    return (await Promise.any(lists)).members;
  });
}

/** Returns the status of every node's etcd, in the order of `nodes`. */
function statuses() {
  return until('every etcd answers', () => Promise.all(nodes.map((node) => node.gateway.status())));
}

/** Waits until the cluster has exactly `count` healthy voters, and returns their nodes. */
async function healthyVoters(count: number): Promise<TestNode[]> {
  const voters = await until(`the cluster has ${count} voters`, async () => {
    const list = await members();
    if (list.length !== count || list.some(({ learner }) => learner)) return false;
    return nodes.filter(({ peerUrl }) => list.some(({ peerUrls }) => peerUrls.includes(peerUrl)));
  });
  expect(await cluster.isHealthy(voters, deadlineMs)).toMatchObject({ clusterId });
  for (const node of voters) await node.isInState(/standing\.voting/, deadlineMs);
  return voters;
}

async function setDesiredState(node: TestNode, ...flags: string[]): Promise<void> {
  const result = await node.run('cluster', 'set', ...flags, '--yes');
  expect(result, result.stderr).toMatchObject({ code: 0 });
}

/** Returns the node whose e2d the kill switch has killed. */
function killedNode(): Promise<TestNode> {
  return until('the kill switch has killed an e2d', () =>
    killSwitch.isArmed ? null : nodes.find(({ e2dPid }) => e2dPid === null),
  );
}

async function killEtcd(node: TestNode): Promise<void> {
  expect(node.etcdPids).toHaveLength(1);
  await node.killEtcd();
}

async function killBoth(node: TestNode): Promise<void> {
  expect(node.e2dPid).not.toBeNull();
  await node.killE2d();
  await killEtcd(node);
}

function countSuccesses(operations: readonly Operation[]) {
  const ok = operations.filter(({ outcome }) => outcome === 'ok');
  return {
    reads: ok.filter(({ kind }) => kind === 'get').length,
    writes: ok.filter(({ kind }) => kind === 'put').length,
    wonSwaps: ok.filter(({ swapped }) => swapped === true).length,
    lostSwaps: ok.filter(({ swapped }) => swapped === false).length,
  };
}

/**
 * Waits until every kind of request has succeeded several times from now on. The tests call it
 * while an operation is half done, so that no test can pass on a history of errors.
 */
async function clientsMakeProgress(): Promise<void> {
  const { operations } = workload.history;
  const from = operations.length;
  await until('every kind of client request has succeeded 5 times', () =>
    Object.values(countSuccesses(operations.slice(from))).every((count) => count >= 5),
  );
}

/** Runs clients during `operation`, which returns the final members, then checks the history. */
async function withClients(operation: () => Promise<TestNode[]>): Promise<void> {
  const { history } = workload;
  const firstOperation = history.operations.length;
  const firstEvents = history.watches.map(({ events }) => events.length);
  const errors: unknown[] = [];
  workload.start();
  try {
    await clientsMakeProgress();
    const voters = await operation();
    await clientsMakeProgress();
    await workload.readFromAll(voters.map(({ endpoint }) => endpoint));
  } catch (error) {
    errors.push(error);
  }
  await workload.stop().catch((error) => errors.push(error));
  // A violation may be the reason why the operation failed, so the history is checked either way.
  await assertValidHistory(history).catch((error) => errors.push(error));
  if (errors.length > 0) throw new AggregateError(errors);

  const operations = history.operations.slice(firstOperation);
  const interrupted = operations.filter(({ outcome }) => outcome !== 'ok');
  expect(interrupted.length, 'requests that met a dead member').toBeGreaterThan(0);
  const events = history.watches.flatMap(({ events }, id) => events.slice(firstEvents[id]));
  const watched = new Set(events.map(({ endpoint }) => endpoint));
  expect(watched.size, 'members that served a watch').toBeGreaterThan(1);
  if (process.env['E2D_TEST_VERBOSE'] !== undefined) {
    const unknownWrites = operations.filter((op) => op.outcome === 'unknown' && op.kind !== 'get');
    const counts = { unknownWrites: unknownWrites.length, events: events.length };
    console.log(JSON.stringify({ ...countSuccesses(operations), ...counts }));
  }
}

test('client guarantees hold while a leader that lost its disk is replaced', () =>
  withClients(async () => {
    await healthyVoters(3);
    const lost = await cluster.leader();
    const oldId = (await statuses())[nodes.indexOf(lost)]!.memberId;
    await killBoth(lost);
    await lost.loseDisk();
    killSwitch.arm(beforePromotion);
    lost.start();

    expect(await killedNode()).toBe(lost);
    expect((await members()).filter(({ learner }) => learner)).toHaveLength(1);
    // With one of two voters dead, there is no quorum until its e2d has restarted it.
    await killEtcd(await cluster.leader());
    await clientsMakeProgress();
    await killEtcd(lost);
    lost.start();

    const voters = await healthyVoters(3);
    expect((await members()).map(({ id }) => id)).not.toContain(oldId);
    return voters;
  }));

test('client guarantees hold while the cluster shrinks from 3 members to 1', () =>
  withClients(async () => {
    const [first] = await healthyVoters(3);
    killSwitch.arm(afterRemoval);
    await setDesiredState(first!, '--size', '1');

    const remover = await killedNode();
    // Without any e2d, the cluster stays half shrunk for as long as the clients need.
    await Promise.all(nodes.map((node) => node.killE2d()));
    await clientsMakeProgress();
    expect(await members()).toHaveLength(2);
    await killEtcd(remover);
    cluster.start();
    return healthyVoters(1);
  }));

test('client guarantees hold while the cluster grows from 1 to 3 members', () =>
  withClients(async () => {
    const [only] = await healthyVoters(1);
    killSwitch.arm(beforePromotion);
    await setDesiredState(only!, '--size', '3');

    // No other node can join until this learner's e2d is back.
    const learner = await killedNode();
    await killBoth(only!);
    only!.start();
    await clientsMakeProgress();
    expect((await members()).filter((member) => member.learner)).toHaveLength(1);
    learner.start();
    return healthyVoters(3);
  }));

async function nodesRunning(version: string): Promise<TestNode[]> {
  const all = await statuses();
  return nodes.filter((_, index) => all[index]?.version === version);
}

test(`client guarantees hold during an upgrade from etcd ${oldVersion} to ${newVersion}`, () =>
  withClients(async () => {
    const [first] = await healthyVoters(3);
    expect(await nodesRunning(oldVersion)).toHaveLength(3);
    await setDesiredState(first!, '--etcd-version', newVersion);

    const [upgraded] = await until(`a member runs etcd ${newVersion}`, async () => {
      const found = await nodesRunning(newVersion);
      return found.length > 0 && found;
    });
    const leader = await cluster.leader();
    expect(await nodesRunning(oldVersion)).toContain(leader);
    // e2d restarts no member while another is down, so the versions stay mixed.
    await killBoth(leader);
    await clientsMakeProgress();
    leader.start();

    await until('two members are upgraded', async () => {
      return (await nodesRunning(newVersion)).length >= 2;
    });
    await killBoth(upgraded!);
    await clientsMakeProgress();
    upgraded!.start();

    await until('all members are upgraded', async () => {
      return (await nodesRunning(newVersion)).length === 3;
    });
    await until('e2d has recorded the upgrade as finished', async () => {
      // Reading the key is much cheaper than starting the command.
      const [requests] = await first!.gateway.list(requestsKey);
      if (JSON.parse(requests!.value).at(-1).outcome === 'under way') return false;
      const { stdout } = await first!.run('cluster', 'history');
      return stdout.includes(`etcd ${newVersion}; completed `);
    });
    return healthyVoters(3);
  }));

/** Leaves 20 MB of live data, which takes a while to copy, and 20 MB of free space. */
async function fragmentDatabase({ gateway, endpoint }: TestNode): Promise<void> {
  let revision = 0;
  for (let index = 0; index < 80; index += 1) {
    revision = await gateway.put(`/ballast/${index % 40}`, 'x'.repeat(500_000), deadlineMs);
  }
  // A watcher could not resume from a compacted revision.
  await workload.watchersReach(revision);
  await compact(endpoint, revision);
}

/** Returns the first node whose etcd creates the temporary file of a defragmentation. */
function nextDefragmentation(): Promise<TestNode> {
  return new Promise((resolve) => {
    for (const node of nodes) {
      const watcher = watch(join(node.dataDir, 'member', 'snap'), (_, file) => {
        if (file?.startsWith('db.tmp')) resolve(node);
      });
      onTestFinished(() => watcher.close());
    }
  });
}

async function databaseSizes(): Promise<number[]> {
  return (await statuses()).map(({ dbSizeBytes }) => dbSizeBytes);
}

/** `e2d defrag` does not wait for the lock, and a killed holder keeps it until its lease ends. */
function lockIsFree({ gateway }: TestNode) {
  return until('the membership lock is free', async () => {
    return (await gateway.list(lockKey)).length === 0;
  });
}

/** Ends the lease of a killed `e2d defrag` early, provided that it would expire in time anyway. */
function expireDefragLock({ endpoint }: TestNode) {
  return until('the lock of the killed command has expired', async () => {
    const lock = await readLeased(endpoint, lockKey);
    if (lock === null || JSON.parse(lock.value).change !== 'defragment') return true;
    expect(lock.ttlMs).toBeLessThan(deadlineMs);
    await revokeLease(endpoint, lock.leaseId);
    return true;
  });
}

test('client guarantees hold while members are defragmented', () =>
  withClients(async () => {
    const [first] = await healthyVoters(3);
    await fragmentDatabase(first!);
    // A follower may still be applying the writes.
    await expect.poll(async () => Math.min(...(await databaseSizes()))).toBeGreaterThan(35_000_000);
    const defrag = ['defrag', ...nodes.map(({ name }) => name!), '--yes'];

    await lockIsFree(first!);
    const started = nextDefragmentation();
    const [program, ...args] = [...testedE2d, ...defrag, '--data-dir', first!.dataDir];
    const command = spawn(program!, args, {
      env: childEnvironment(),
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    onTestFinished(() => void command.kill('SIGKILL'));
    const exited = once(command, 'exit');
    const etcdPids = new Map(nodes.map((node) => [node, node.etcdPid]));
    const victim = await Promise.race([started, exited.then(() => null)]);
    if (victim === null) throw new Error('"e2d defrag" exited before it defragmented a member');
    // Looking the process up now would take about as long as the defragmentation.
    process.kill(etcdPids.get(victim)!, 'SIGKILL');
    command.kill('SIGKILL');
    await victim.killBoth();
    expect(await exited).toEqual([null, 'SIGKILL']);
    await clientsMakeProgress();
    victim.start();

    await healthyVoters(3);
    await expireDefragLock(first!);
    await lockIsFree(first!);
    const result = await first!.run(...defrag, '--json');
    expect(result, result.stderr).toMatchObject({ code: 0 });
    expect(JSON.parse(result.stdout).done).toHaveLength(3);
    expect(Math.max(...(await databaseSizes()))).toBeLessThan(30_000_000);
    return healthyVoters(3);
  }));

describe('after the cluster has stopped', () => {
  beforeAll(async () => {
    await Promise.all(nodes.map((node) => node.killBoth()));
  });

  test.each(corruptions)('the recorded history is rejected with $name', async (corruption) => {
    const history = structuredClone(workload.history);
    corruption.apply(history);
    expect(await violationKinds(history)).toContain(corruption.violation);
  });
});
