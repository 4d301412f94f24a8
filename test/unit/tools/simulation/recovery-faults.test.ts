import { describe, expect, test } from 'vitest';
import { isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { dataKey } from '../../../../src/cluster/backup/listing/layout.ts';
import { type Fault, type FaultKind, inject } from '../../../../src/tools/simulation/faults.ts';
import type { World } from '../../../../src/tools/simulation/world.ts';
import { backedUpWorld } from './checkers/restored-world.ts';
import { loseAllDisks, machineAt, settledWorld, storeOf, withStore } from './checkers/run-world.ts';

function faultOf(kind: FaultKind, changes: Partial<Fault> = {}): Fault {
  return { kind, atMs: 0, forMs: 1_000, machines: [1, 2], strength: 0.4, ...changes };
}

const kindsIn = ({ machines }: World) =>
  machines.map(({ disk }) => disk.data?.log[0]?.command.kind ?? 'none');

const restored = ['restored', 'restored', 'restored'];

describe('a completely lost cluster', () => {
  test.each([
    ['with its identities', 0.9],
    ['without its identities', 0.1],
  ])('%s is restored from its backup store', async (_, strength) => {
    const { run } = await backedUpWorld();
    const end = inject(run.world, faultOf('total-loss', { strength }));
    expect(run.world.machines.map(({ disk }) => disk.state)).toEqual(['none', 'none', 'none']);
    expect(run.world.machines.every(({ identity }) => (identity === null) === strength < 0.5)).toBe(
      true,
    );
    expect(run.world.lostClusters.size).toBe(1);
    await run.pass(1_000);
    end?.();
    await run.pass(40_000);
    expect(kindsIn(run.world)).toEqual(restored);
  });

  test('is not restored from an older snapshot if its machines are only powered off', async () => {
    const { run, events } = await backedUpWorld();
    const end = inject(run.world, faultOf('power-cycle'));
    await run.pass(1_000);
    end?.();
    await run.pass(30_000);
    expect(kindsIn(run.world)).toEqual(['config', 'config', 'config']);
    expect(events.filter(({ kind }) => kind === 'chosen')).toEqual([]);
  });

  test('waits while its backup store is down, and continues when it is back', async () => {
    const { run } = await backedUpWorld();
    const end = inject(run.world, faultOf('store-down'));
    await loseAllDisks(run, false);
    await run.pass(40_000);
    expect(kindsIn(run.world)).toEqual(['none', 'none', 'none']);
    end?.();
    await run.pass(40_000);
    expect(kindsIn(run.world)).toEqual(restored);
  });

  test('waits for an operator under the manual policy, and restores after approval', async () => {
    const { snapshots } = withStore;
    if (!snapshots) throw new Error('no store');
    const manual = { snapshots: { ...snapshots, restorePolicy: 'manual' } } as const;
    const { run, events } = await backedUpWorld([], manual);
    await loseAllDisks(run);
    await run.pass(20_000);
    expect(kindsIn(run.world)).toEqual(['none', 'none', 'none']);
    inject(run.world, faultOf('operator-approve'));
    await run.pass(40_000);
    expect(kindsIn(run.world)).toEqual(restored);
    expect(events.filter(({ kind }) => kind === 'ordered')).toHaveLength(1);
  });

  test('completes the restore even if e2d crashes during it', async () => {
    const { run } = await backedUpWorld();
    const processes = run.world.machines.map((machine) => machine.processes.length);
    inject(run.world, faultOf('restore-crash', { strength: 0.3, machines: [0, 1, 2] }));
    await loseAllDisks(run);
    await run.pass(60_000);
    expect(kindsIn(run.world)).toEqual(restored);
    const died = run.world.machines.filter(
      (machine, at) => machine.processes.length > (processes[at] ?? 0) + 1,
    );
    expect(died.length).toBeGreaterThan(0);
  });
});

describe('a snapshot in the backup store', () => {
  test.each([
    ['flipped', 'is passed over for the one before it', 0.01],
    ['truncated', 'is waited for: the store may still be being copied', 0.03],
    ['emptied', 'is waited for, too', 0.05],
  ])('that is %s %s', async (damage, _, strength) => {
    const { run, events } = await backedUpWorld();
    const [newest, older] = storeOf(run.world).entries.filter(isE2dEntry);
    inject(run.world, faultOf('snapshot-corrupt', { strength }));
    expect(storeOf(run.world).objects.get(dataKey(newest?.id ?? ''))).toMatchObject({ damage });
    await loseAllDisks(run);
    await run.pass(40_000);
    const chosen = events.flatMap((event) => (event.kind === 'chosen' ? [event.snapshotId] : []));
    const isFullSize = damage === 'flipped';
    expect(new Set(chosen)).toEqual(new Set(isFullSize ? [older?.id] : []));
    expect(kindsIn(run.world)).toEqual(isFullSize ? restored : ['none', 'none', 'none']);
  });

  test('from another cluster is never restored by a node that knows its own', async () => {
    const { run, events } = await backedUpWorld();
    inject(run.world, faultOf('snapshot-foreign', { strength: 0.9 }));
    const foreign = storeOf(run.world).entries.filter(({ id }) => id.includes('999999'));
    expect(foreign).toHaveLength(1);
    await loseAllDisks(run);
    await run.pass(40_000);
    expect(kindsIn(run.world)).toEqual(restored);
    const chosen = events.flatMap((event) => (event.kind === 'chosen' ? [event.snapshotId] : []));
    expect(chosen).not.toContain(foreign[0]?.id);
  });

  test.each([
    ['single', 0.1],
    ['etcd-manager', 0.3],
    ['e2d', 0.9],
  ])('can be a foreign one of kind %s', async (kind, strength) => {
    const run = await settledWorld([], withStore);
    const before = storeOf(run.world).entries.length;
    inject(run.world, faultOf('snapshot-foreign', { strength }));
    const added = storeOf(run.world)
      .entries.slice()
      .filter((entry) => entry.kind === kind);
    expect(storeOf(run.world).entries).toHaveLength(before + 1);
    expect(added.length).toBeGreaterThan(0);
  });
});

describe('an operator', () => {
  test('rolls back a running cluster, which returns with a new cluster ID', async () => {
    const { run, events } = await backedUpWorld();
    const before = [...run.world.etcd.clusterIds];
    inject(run.world, faultOf('operator-restore', { machines: [0] }));
    await run.pass(40_000);
    expect([...run.world.etcd.clusterIds]).toHaveLength(before.length + 1);
    expect(kindsIn(run.world)).toEqual(restored);
    expect(run.world.machines.map(({ disk }) => disk.aside.length)).toEqual([1, 1, 1]);
    expect(events.filter(({ kind }) => kind === 'ordered')).toHaveLength(1);
    expect(run.world.givenUp.size).toBe(1);
  });

  test('rebuilds a cluster from a survivor after permanent quorum loss', async () => {
    const { run } = await backedUpWorld();
    const end = inject(run.world, faultOf('operator-rebuild', { machines: [0] }));
    await run.pass(40_000);
    expect(machineAt(run.world, 0).disk.data?.log[0]?.command.kind).toBe('restored');
    end?.();
    await run.pass(60_000);
    expect(kindsIn(run.world)).toEqual(restored);
  });

  test('cannot roll back without a backup store, and store faults do not apply', async () => {
    const run = await settledWorld();
    for (const kind of ['operator-restore', 'store-down', 'snapshot-corrupt'] as const) {
      expect(inject(run.world, faultOf(kind))).toBeNull();
    }
  });
});
