import { expect, test } from 'vitest';
import { lineageIn } from '../../../../../src/tools/simulation/checkers/backup-retention.ts';
import { NewLineageChecker } from '../../../../../src/tools/simulation/checkers/new-lineage.ts';
import { keyspaceOnDisk } from '../../../../../src/tools/simulation/etcd/keyspace-stream.ts';
import { inject } from '../../../../../src/tools/simulation/faults.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import { restoredWorld } from './restored-world.ts';
import { clientOf, machineAt, resultOf, settledWorld, stopAllE2d } from './run-world.ts';

function violationsIn(world: World) {
  const checker = new NewLineageChecker();
  checker.finish(world);
  return checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
}

/** Returns a restored cluster and the log entry that all its members start with. */
async function restored() {
  const { run } = await restoredWorld();
  const data = machineAt(run.world, 0).disk.data;
  const first = data?.log[0]?.command;
  if (data === null || first?.kind !== 'restored') throw new Error('nothing was restored');
  const put = (key: string, value: string) =>
    resultOf(run, clientOf(run.world, machineAt(run.world, 0)).put(key, value), 1_000);
  return { run, clusterId: data.clusterId, origin: first, put };
}

/** Replaces the first command in every log. */
function rewrite({ machines }: World, command: object): void {
  for (const { disk } of machines) {
    const entry = disk.data?.log[0];
    if (entry !== undefined) disk.data?.log.splice(0, 1, { ...entry, command: command as never });
  }
}

test('accepts a cluster that was never restored', async () => {
  const { world } = await settledWorld();
  expect(violationsIn(world)).toEqual([]);
});

test('accepts a restored cluster that has settled', async () => {
  const { run } = await restored();
  expect(run.world.etcd.clusterIds).toBeDefined();
  expect([...run.world.etcd.clusterIds]).toHaveLength(2);
  expect(violationsIn(run.world)).toEqual([]);
});

test('a record whose lineage differs from the plan violates S5', async () => {
  const { run, clusterId, origin, put } = await restored();
  await put('/_e2d/cluster', JSON.stringify({ lineage: 'theirs', requiredSize: 3 }));
  expect(violationsIn(run.world)).toEqual([
    `S5 ${clusterId}: its record has lineage theirs, not ${origin.planId}`,
  ]);
});

test('a restore marker for other content violates S5', async () => {
  const { run, clusterId, put } = await restored();
  await put('/_e2d/snapshot', JSON.stringify({ sha256: 'another' }));
  expect(violationsIn(run.world)).toEqual([
    `S5 ${clusterId}: /_e2d/snapshot does not identify the restored snapshot`,
  ]);
});

test('a missing marker is excused only after an operator has deleted all keys', async () => {
  const { run } = await restored();
  const { world } = run;
  const client = clientOf(world, machineAt(world, 0));
  const success = [{ kind: 'delete', key: '/_e2d/snapshot', end: '/_e2d/snapshou' }] as const;
  await resultOf(run, client.transact({ conditions: [], success }), 1_000);
  world.keysDeletedAtMs = world.time.nowMs();
  expect(violationsIn(world)).toEqual([
    expect.stringContaining('does not identify the restored snapshot'),
  ]);
  inject(world, { kind: 'keys-deleted', atMs: 0, forMs: 0, machines: [0], strength: 0.1 });
  await run.pass(20_000);
  expect(violationsIn(world)).toEqual([]);
});

test('a cluster keeps its lineage if it cannot rewrite a deleted record', async () => {
  const { run, origin } = await restored();
  stopAllE2d(run.world);
  inject(run.world, { kind: 'keys-deleted', atMs: 0, forMs: 0, machines: [0], strength: 0.1 });
  await run.pass(1_000);
  expect(violationsIn(run.world)).toEqual([]);
  const { data } = machineAt(run.world, 0).disk;
  const keyspace = data && keyspaceOnDisk(data);
  expect(keyspace?.keys.map(([key]) => key)).not.toContain('/_e2d/cluster');
  expect(keyspace && lineageIn(keyspace)).toBe(origin.planId);
});

test('an e2d key that was not cleared violates S5', async () => {
  const { run, clusterId, origin } = await restored();
  const { keyspace } = origin;
  const left = { value: 'n1', createRevision: 2, modRevision: 2, version: 1, leaseId: null };
  const keys = [...keyspace.keys, ['/_e2dleft', left] as const];
  // The key was not cleared, because it is outside the range that the transaction deletes.
  rewrite(run.world, { ...origin, keyspace: { ...keyspace, keys } });
  for (const { disk } of run.world.machines) {
    for (const { command } of disk.data?.log ?? []) {
      if (command.kind !== 'transaction') continue;
      const { success } = command.transaction;
      const kept = success.filter(({ kind }) => kind !== 'delete');
      (success as unknown[]).splice(0, success.length, ...kept);
    }
  }
  expect(violationsIn(run.world)).toContain(
    `S5 ${clusterId}: /_e2dleft is left over from the snapshot's cluster`,
  );
});

test('a revision that watchers have already seen violates S5', async () => {
  const { run, clusterId, origin } = await restored();
  rewrite(run.world, { ...origin, revision: 1 });
  expect(violationsIn(run.world)).toContainEqual(
    expect.stringMatching(
      new RegExp(`^S5 ${clusterId} started at revision 1, but clients had already seen \\d+`),
    ),
  );
});
