import { describe, expect, test } from 'vitest';
import { type Fault, type FaultKind, inject } from '../../../../src/tools/simulation/faults.ts';
import { isClusterHealthy } from '../../../../src/tools/simulation/health.ts';
import {
  clientOf,
  emptyWorld,
  loseAllDisks,
  machineAt,
  resultOf,
  settledWorld,
  type WorldRun,
  withStore,
} from './checkers/run-world.ts';

function injectFault(
  { world }: WorldRun,
  kind: FaultKind,
  changes: Partial<Fault> = {},
): () => void {
  const fault = { kind, atMs: 0, forMs: 1_000, machines: [1], strength: 0.2, ...changes };
  const end = inject(world, fault);
  if (end === null) throw new Error(`${kind} cannot happen now`);
  return end;
}

describe('disks', () => {
  test('an unmounted disk looks empty, and has all its data when it is mounted again', async () => {
    const run = await settledWorld();
    const { disk } = machineAt(run.world, 1);
    const { data } = disk;
    const mount = disk.unmount();
    expect([disk.data, disk.state, disk.kept]).toEqual([null, 'none', data]);
    mount();
    expect(disk.data).toBe(data);
  });

  test('the identity disappears with the disk if the state directory is on it', async () => {
    const run = await settledWorld();
    const machine = machineAt(run.world, 1);
    const { identity } = machine;
    machine.isStateOnDisk = true;
    const mount = machine.disk.unmount();
    expect(machine.identity).toBeNull();
    mount();
    expect(machine.identity).toBe(identity);
  });

  test('an older copy of one disk does not count as data that a quorum can rely on', async () => {
    const run = await settledWorld();
    const end = injectFault(run, 'disk-old');
    await resultOf(run, clientOf(run.world, machineAt(run.world, 0)).put('a', '1'), 1_000);
    end();
    const { disk } = machineAt(run.world, 1);
    expect([disk.data === null, disk.kept]).toEqual([false, null]);
  });

  test('a new cluster survives an early crash on a machine that had another member', async () => {
    const run = await settledWorld([], { size: 1 });
    const machine = machineAt(run.world, 0);
    await loseAllDisks(run, false);
    while (!machine.identity?.memberId) await run.pass(50);
    machine.powerOff()();
    await run.pass(10_000);
    expect(isClusterHealthy(run.world)).toBe(true);
  });

  test('a cluster with all disks rolled back accepts writes again but has lost some', async () => {
    const run = await settledWorld();
    const end = injectFault(run, 'cluster-rolled-back');
    await resultOf(run, clientOf(run.world, machineAt(run.world, 0)).put('a', '1'), 1_000);
    const isKnown = () => run.world.acknowledged.some(({ key }) => key === 'a');
    expect(isKnown()).toBe(true);
    end();
    await run.pass(20_000);
    expect(isKnown()).toBe(false);
    const client = clientOf(run.world, machineAt(run.world, 0));
    expect(await resultOf(run, client.get('a'))).toBeNull();
    await expect(resultOf(run, client.put('b', '2'))).resolves.toBeDefined();
  });
});

test('a CA rotation restarts every etcd and ends with only the new CA', async () => {
  const run = emptyWorld();
  run.world.hasCertificates = true;
  for (const machine of run.world.machines) machine.startE2d();
  await run.pass(20_000);
  const pids = run.world.machines.map(({ etcd }) => etcd?.pid);
  injectFault(run, 'authority-change');
  await run.pass(120_000);
  expect(run.world.rotationPhase).toBe('done');
  for (const [index, { certificates, etcd }] of run.world.machines.entries()) {
    expect(certificates).toEqual({ trusted: 'new', issuer: 'new', inEtcd: 'new' });
    expect(etcd?.pid).not.toBe(pids[index]);
  }
});

test('after the TLS migration, members are listed and served over TLS only', async () => {
  const run = await settledWorld();
  injectFault(run, 'tls-migration');
  await run.pass(180_000);
  const { members } = await resultOf(
    run,
    clientOf(run.world, machineAt(run.world, 0)).memberList(),
  );
  const urls = members.flatMap(({ peerUrls, clientUrls }) => [...peerUrls, ...clientUrls]);
  expect(urls).toHaveLength(2 * run.world.machines.length);
  expect(urls.filter((url) => !url.startsWith('https:'))).toEqual([]);
});

test('the operator repeats a TLS migration that a rollback has undone', async () => {
  const run = await settledWorld([], { size: 1 });
  const machine = machineAt(run.world, 0);
  const rollBack = injectFault(run, 'cluster-rolled-back');
  injectFault(run, 'tls-migration');
  await run.pass(60_000);
  expect(machine.tlsStep).toBe('done');
  rollBack();
  await run.pass(60_000);
  expect([machine.tlsStep, isClusterHealthy(run.world)]).toEqual(['done', true]);
});

test('a rollback of all machines includes the saved progress of a TLS migration', async () => {
  const run = await settledWorld([], { size: 1 });
  const machine = machineAt(run.world, 0);
  const rollBack = injectFault(run, 'cluster-rolled-back');
  injectFault(run, 'tls-migration');
  while (machine.tlsListing === null) await run.pass(100);
  rollBack();
  expect(machine.tlsListing).toBeNull();
});

test('the operator reverts a TLS step that a node refuses because of its plan', async () => {
  const run = await settledWorld();
  const machine = machineAt(run.world, 0);
  injectFault(run, 'tls-migration');
  while (machine.tlsStep !== 'switch') await run.pass(100);
  const { identity } = machine;
  if (identity === null) throw new Error('The node has no identity.');
  const { nodeId, name, peerUrl } = identity;
  const plan = { id: 'plan', coordinator: nodeId, members: [{ nodeId, name, peerUrl }] };
  machine.identity = { ...identity, plan: { stage: 'acknowledged', plan } };
  await run.pass(2_200);
  expect(machine.tlsStep).toBe('prepare');
});

test('the operator waits for a prepared node that is not yet listed with TLS', async () => {
  const run = await settledWorld();
  injectFault(run, 'tls-migration');
  const prepared = () =>
    run.world.machines.find(({ tlsStep, etcd }) => tlsStep === 'prepare' && etcd?.isRunning);
  let machine = prepared();
  for (; machine === undefined; machine = prepared()) await run.pass(1);
  // The node must save its progress before it changes the member list.
  machine.effectsFail = 1;
  const { e2dProcess } = machine;
  await run.pass(10_000);
  expect(machine.tlsListing).toBeNull();
  expect(machine.e2dProcess === e2dProcess).toBe(true);
});

describe('a full database', () => {
  test('rejects requests that would grow it until e2d has freed space', async () => {
    const run = await settledWorld();
    const resumeAll = run.world.machines.map((machine) => machine.pauseE2d());
    const client = clientOf(run.world, machineAt(run.world, 0));
    injectFault(run, 'database-full');
    await run.pass(100);
    await expect(resultOf(run, client.put('a', '1'))).rejects.toMatchObject({ code: 'no-space' });
    await expect(resultOf(run, client.grantLease(60))).rejects.toMatchObject({ code: 'no-space' });
    const { alarms } = await resultOf(run, client.status());
    expect(new Set(alarms.map(({ kind }) => kind))).toEqual(new Set(['nospace']));
    for (const resume of resumeAll) resume();
    await run.pass(10_000);
    await expect(resultOf(run, client.put('a', '1'))).resolves.toBeDefined();
  });

  /** Two of five nodes lose their disks, and the first one's e2d restarts before the second's. */
  async function removalsAfterTwoLosses(maxRemovalsPerHour: number, apartMs: number) {
    const run = await settledWorld([], { size: 5, maxRemovalsPerHour });
    injectFault(run, 'database-full');
    await run.pass(5_000);
    for (const machine of run.world.machines.slice(3)) {
      const start = machine.powerOff();
      run.world.recordDiskLoss(machine);
      machine.disk.wipe();
      start();
      await run.pass(apartMs);
      if (apartMs > 10_000) machine.powerOff()();
      await run.pass(apartMs);
    }
    await run.pass(30_000);
    return [run.world.removals.length, isClusterHealthy(run.world)];
  }

  test.each([0, 300, 20_000])('S14: does not lift the limit on removals (%i ms)', async (ms) => {
    expect(await removalsAfterTwoLosses(1, ms)).toEqual([1, false]);
    expect(await removalsAfterTwoLosses(2, ms)).toEqual([2, true]);
  });

  test('is not fixed by compaction alone', async () => {
    const run = await settledWorld();
    for (const machine of run.world.machines) machine.pauseE2d();
    const client = clientOf(run.world, machineAt(run.world, 0));
    injectFault(run, 'database-full');
    await run.pass(100);
    const full = { code: 'no-space' };
    await expect(resultOf(run, client.put('a', '1'))).rejects.toMatchObject(full);
    await resultOf(run, client.compact(1));
    const { alarms } = await resultOf(run, client.status());
    for (const alarm of alarms) await resultOf(run, client.disarm(alarm));
    await expect(resultOf(run, client.put('a', '1'))).rejects.toMatchObject(full);
  });
});

test('S14: mostly empty databases are defragmented, one at a time', async () => {
  const run = await settledWorld();
  injectFault(run, 'database-full', { strength: 0.9 });
  let maxConcurrent = 0;
  for (let passedMs = 0; passedMs < 60_000; passedMs += 100) {
    await run.pass(100);
    const processes = [...run.world.etcd.clusters().values()].flatMap((one) => one.processes);
    maxConcurrent = Math.max(
      maxConcurrent,
      processes.filter(({ isDefragmenting }) => isDefragmenting).length,
    );
  }
  expect(maxConcurrent).toBe(1);
  for (const machine of run.world.machines) {
    const { dbSizeBytes } = await resultOf(run, clientOf(run.world, machine).status());
    expect(dbSizeBytes).toBeLessThan(1_000_000);
  }
});

describe('foreign clusters', () => {
  test('a foreign etcd serves at a machine’s own etcd address until the fault ends', async () => {
    const run = await settledWorld();
    const machine = machineAt(run.world, 1);
    const own = machine.disk.data?.clusterId;
    const end = injectFault(run, 'stranger-at-port');
    await run.pass(1_000);
    const client = clientOf(run.world, machine);
    const { clusterId } = await resultOf(run, client.status(), 1_000);
    expect(run.world.strangers.has(clusterId)).toBe(true);
    expect(run.world.clusterIds).toEqual([own]);
    end();
    await expect(resultOf(run, client.status(), 10)).rejects.toMatchObject({ code: 'unavailable' });
  });

  test('a node of another cluster is visible in gossip', async () => {
    const run = await settledWorld();
    injectFault(run, 'other-cluster');
    await run.pass(10_000);
    const seen = machineAt(run.world, 0).e2dProcess?.node.resources.gossip?.peers() ?? [];
    expect(seen.map(({ clusterId }) => clusterId)).toContain([...run.world.strangers.keys()][0]);
  });
});

describe('faults that do not heal', () => {
  test('a hung etcd stays hung', async () => {
    const run = await settledWorld();
    const { etcd } = machineAt(run.world, 1);
    injectFault(run, 'etcd-hangs')();
    expect(etcd?.isPaused).toBe(true);
  });

  test('a permanently stopped e2d leaves its etcd running', async () => {
    const run = await settledWorld();
    injectFault(run, 'e2d-gone', { strength: 0.8 })();
    await run.pass(20_000);
    const { e2dProcess, etcd, isE2dGone } = machineAt(run.world, 1);
    expect([e2dProcess, etcd?.isRunning, isE2dGone]).toEqual([null, true, true]);
  });

  test('the last e2d of a cluster is never stopped permanently', async () => {
    const run = await settledWorld();
    for (const at of [0, 1, 2]) injectFault(run, 'e2d-gone', { machines: [at], strength: 0.8 })();
    await run.pass(4_000);
    const isRunning = run.world.machines.map(({ e2dProcess }) => e2dProcess !== null);
    expect(isRunning).toEqual([false, false, true]);
  });

  test('a coordinator is lost after a peer acknowledges, but before it commits', async () => {
    const run = await settledWorld([], withStore);
    await run.pass(10_000);
    injectFault(run, 'order-abandoned');
    await run.pass(5_000);
    const [one, two, three] = run.world.machines;
    expect([one?.isGone, two?.isGone, three?.isGone]).toEqual([false, true, false]);
    expect(two?.identity?.plan?.stage).toBe('acknowledged');
    expect([one, three].some((machine) => machine?.identity?.plan != null)).toBe(true);
  });
});
