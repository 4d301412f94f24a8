import { expect, onTestFinished, test, vi } from 'vitest';
import { Catalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import { StoreManager } from '../../../../src/cluster/backup/manager.ts';
import { runE2d } from '../../../../src/tools/simulation/operator/commands.ts';
import { SimulatedHost } from '../../../../src/tools/simulation/simulated-host.ts';
import { statusOf } from '../../../../src/tools/simulation/status-of.ts';
import { continuousBackupWorld } from './changing-world.ts';
import { clientOf, loseAllDisks, resultOf, storeOf } from './checkers/run-world.ts';

test.each([true, false])(
  'S1: a rollback that only one node installed discards no later write (identities kept: %s)',
  async (keepsIdentity) => {
    const { run, write, chosen, stored } = await continuousBackupWorld({ size: 3 });
    const { world } = run;
    await write(3);
    // The node with the lowest ID also coordinates the automatic restore.
    const [installer, ...others] = world.machines.toSorted((a, b) =>
      a.identity.nodeId < b.identity.nodeId ? -1 : 1,
    );
    const { installSnapshot } = SimulatedHost.prototype;
    const spy = vi.spyOn(SimulatedHost.prototype, 'installSnapshot');
    onTestFinished(() => void vi.restoreAllMocks());
    const startAgain = new Map();
    spy.mockImplementation(async function (plan) {
      if ((await this.readIdentity()).name !== installer.name) return new Promise(() => {});
      const installed = await installSnapshot.call(this, plan);
      for (const machine of world.machines) startAgain.set(machine, machine.powerOff());
      return installed;
    });
    const { lineage } = installer.identity;
    const order = { kind: 'goBack', snapshotId: storeOf(world).snapshots[0].id, lineage } as const;
    installer.e2dProcess.node.driver.send({ type: 'operator.restore.requested', order });
    await run.pass(10_000);
    expect(startAgain.size).toBe(3);
    spy.mockRestore();

    for (const machine of others) startAgain.get(machine)();
    await run.pass(15_000);
    const revision = await resultOf(run, clientOf(world, others[0]).put('later', 'write'), 4_000);
    expect(others.map(({ identity }) => identity.lineage)).toEqual([lineage, lineage]);

    // The checker reports it if this rollback is repeated.
    stored.happened({ ...chosen[0], order: null, shown: storeOf(world).shownSegments });
    expect(stored.violations).toMatchObject([{ rule: 'S1' }]);

    // A node without an identity draws a new ID. The installer starts last, and gets the lowest.
    let nextId = 999_999_999_999;
    vi.spyOn(SimulatedHost.prototype, 'newNodeId').mockImplementation(() => `${nextId--}`);
    await loseAllDisks(run, keepsIdentity);
    await run.pass(3_000);
    startAgain.get(installer)();
    await run.pass(15_000);
    const automatic = chosen.filter((choice) => choice.order === null);
    expect(automatic.map(({ machine }) => machine)).toEqual([installer.name]);
    expect(automatic[0].keyspace.revision).toBeGreaterThanOrEqual(Number(revision));
    expect(stored.violations).toHaveLength(1);
  },
);

test('a rollback that reached quorum is repeated if it is lost before its first snapshot', async () => {
  const { run, write, chosen, stored, lose } = await continuousBackupWorld({
    happened: ({ kind }) => {
      if (kind === 'installed') storeOf(run.world).isFull = true;
    },
  });
  const lastRevision = await write(3);
  const [machine] = run.world.machines;
  const { lineage } = machine.identity;
  const { id: snapshotId, record } = storeOf(run.world).snapshots[0];
  const order = { kind: 'goBack', snapshotId, lineage } as const;
  machine.e2dProcess.node.driver.send({ type: 'operator.restore.requested', order });
  await run.pass(5_000);
  expect(chosen).toHaveLength(1);
  expect(record.revision).toBeLessThan(lastRevision);
  expect(await lose()).toBe(record.revision);
  expect(stored.violations).toEqual([]);
});

test('S35: the recorded rollback makes a second loss ask, and the offered command repeats it', async () => {
  const { run, write, chosen, stored, lose } = await continuousBackupWorld({
    happened: ({ kind }) => {
      if (kind === 'installed') storeOf(run.world).isFull = true;
    },
  });
  const [wanted, last] = [await write(1), await write(2)];
  const [machine] = run.world.machines;
  const snapshotId = `${storeOf(run.world).snapshots[0].id}@${wanted}`;
  const order = { kind: 'goBack', snapshotId, lineage: machine.identity.lineage } as const;
  machine.e2dProcess.node.driver.send({ type: 'operator.restore.requested', order });
  await run.pass(5_000);
  expect(await lose()).toBe(wanted);
  expect(await lose()).toBeNull();
  const { sentence, remedies } = statusOf(machine).waitingFor;
  expect(sentence).toContain(`records a rollback to revision ${wanted}`);
  expect(sentence).toContain(`Revision ${last} has the writes`);
  const args = ['restore', snapshotId];
  expect(remedies).toMatchObject([{ kind: 'command' }, { args }]);

  // S19: the full backup store refuses this record, and the restore continues.
  await resultOf(run, runE2d(run.world, machine, args), 10_000);
  expect(chosen.at(-1).keyspace.revision).toBe(wanted);
  expect(await write()).toBeGreaterThan(last);
  expect(stored.violations).toEqual([]);
});

test.each([false, true])(
  'S35: a record that the backup store refused is written after quorum (restart: %s)',
  async (restarts) => {
    const { run, write } = await continuousBackupWorld();
    const [wanted] = [await write(1), await write(2)];
    const [[machine], store] = [run.world.machines, storeOf(run.world)];
    const take = vi.spyOn(StoreManager.prototype, 'take');
    onTestFinished(() => take.mockRestore());
    const list = vi.spyOn(Catalogue.prototype, 'list');
    onTestFinished(() => list.mockRestore());
    const recorded = () => list.mock.settledResults.findLast(({ value }) => value)?.value.rollbacks;
    const { recordRollback } = StoreManager.prototype;
    const record = vi.spyOn(StoreManager.prototype, 'recordRollback');
    onTestFinished(() => record.mockRestore());
    record.mockImplementation(function (this: StoreManager, ...args) {
      store.isFull = true;
      take.mockRejectedValue(new Error('The first snapshot takes long.'));
      return recordRollback.apply(this, args);
    });
    const { lineage } = machine.identity;
    const order = {
      kind: 'goBack',
      snapshotId: `${store.snapshots[0].id}@${wanted}`,
      lineage,
    } as const;
    machine.e2dProcess.node.driver.send({ type: 'operator.restore.requested', order });
    await run.pass(40_000);
    expect(machine.identity.lineage).not.toBe(lineage);
    expect(recorded()).toBeUndefined();
    if (restarts) {
      machine.powerOff()();
      await run.pass(20_000);
    }
    store.isFull = false;
    await run.pass(15_000);
    expect(recorded()).toMatchObject([{ replaces: lineage, revision: wanted }]);
  },
);
