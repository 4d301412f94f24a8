import { describe, expect, test } from 'vitest';
import type { StoreReading } from '../../../../../machines/backup/snapshot-facts.ts';
import type { BootstrapPlan } from '../../../../../machines/facts.ts';
import type { StepEffect } from '../../../../../machines/runtime/run-chart.ts';
import { recordKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { RestoreChecker } from '../../../../../src/tools/simulation/checkers/restores.ts';
import { withHash } from '../../../../../src/tools/simulation/etcd/keyspace.ts';
import { restoredData } from '../../../../../src/tools/simulation/etcd/restored-data.ts';
import type { SimulatedE2dProcess } from '../../../../../src/tools/simulation/simulated-e2d-process.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import { backedUpWorld, boundBy, planOf, restoredWorld } from './restored-world.ts';
import { loseAllDisks, machineAt, storeOf, type WorldRun } from './run-world.ts';

const content = withHash({ clusterId: 'c0', revision: 7, keys: [], leases: [], writes: [] });
const other = withHash({ clusterId: 'c0', revision: 8, keys: [], leases: [], writes: [] });
const pinned = { id: 'one', sha256: content.sha256, revision: 7 };

/** Returns a world with snapshots and a checker for it. */
async function checkedWorld() {
  let world: World | null = null;
  const checker = new RestoreChecker(() => {
    if (world === null) throw new Error('the world is not there yet');
    return world;
  });
  const { run } = await backedUpWorld();
  world = run.world;
  const said = () => checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
  return { run, checker, said };
}

/** Acts as if the first machine had agreed to a plan and staged its data. */
function makeReady(run: WorldRun, plan: BootstrapPlan): void {
  const machine = machineAt(run.world, 0);
  machine.identity = boundBy(machine.identity, plan);
  machine.disk.stage({
    planId: plan.id,
    data: restoredData(plan, content, machine.config.urls.peerAdvertise),
  });
}

/** Acts as if the first machine acknowledged a plan after last reading `fact` from the store. */
function pin(run: WorldRun, checker: RestoreChecker, plan: BootstrapPlan, fact: Fact | null): void {
  const e2dProcess = machineAt(run.world, 0).processes.at(-1);
  const entry = e2dProcess?.entries.at(-1);
  if (e2dProcess === undefined || entry === undefined) throw new Error('n1 never ran');
  const { identity } = e2dProcess.machine;
  const input = { identity: { ...identity, plan: { stage: 'acknowledged', plan } } };
  const effect: StepEffect = { kind: 'start', id: 'pin', src: 'writeIdentity', input };
  const read = { type: 'store.read', atMs: 1, reading: { fact, sentence: '' } };
  const entries = fact === null ? [] : [{ ...entry, event: read }];
  const { machine, settings } = e2dProcess;
  const fakeProcess = { machine, settings, entries } as unknown as SimulatedE2dProcess;
  checker.stepped(fakeProcess, { ...entry, effects: [effect] });
}

type Fact = StoreReading['fact'];

describe('moving data aside for a restore', () => {
  test('violates S2 if the data is readable and no operator requested it', async () => {
    const { run, checker, said } = await checkedWorld();
    const plan = planOf(run, pinned);
    makeReady(run, plan);
    checker.happened({ kind: 'makingWay', machine: 'n1', plan });
    expect(said()).toEqual(
      ['n1', 'n2', 'n3'].map(
        (name) => `S2 n1 restores plan ${plan.id}, but ${name} still has its data`,
      ),
    );
  });

  test('is accepted only after an operator discarded that exact lineage', async () => {
    const { run, checker, said } = await checkedWorld();
    const lineage = machineAt(run.world, 0).identity?.lineage ?? '';
    const plan = planOf(run, { ...pinned, replaces: lineage });
    makeReady(run, plan);
    const order = { kind: 'goBack', snapshotId: null, lineage: 'another' } as const;
    run.world.happened({ kind: 'ordered', machine: 'n1', order });
    checker.happened({ kind: 'makingWay', machine: 'n1', plan });
    expect(said()).toHaveLength(3);
    run.world.happened({ kind: 'ordered', machine: 'n1', order: { ...order, lineage } });
    checker.happened({ kind: 'makingWay', machine: 'n1', plan });
    expect(said()).toHaveLength(3);
  });

  test('violates S4 before the replacement is staged, or without a plan', async () => {
    const { run, checker, said } = await checkedWorld();
    await loseAllDisks(run);
    const plan = planOf(run, pinned);
    checker.happened({ kind: 'makingWay', machine: 'n1', plan });
    expect(said()).toEqual([
      `S4 n1 began installing plan ${plan.id} before its data was staged`,
      `S4 n1 began installing plan ${plan.id} without agreeing to it`,
    ]);
  });
});

describe('the restored data', () => {
  test('must be the content that the plan specifies', async () => {
    const { run, checker, said } = await checkedWorld();
    const plan = planOf(run, pinned);
    const { disk, config } = machineAt(run.world, 0);
    for (const keyspace of [content, other]) {
      disk.moveAside('test');
      const data = restoredData(plan, keyspace, config.urls.peerAdvertise);
      disk.stage({ planId: plan.id, data });
      disk.installStaged(plan.id);
      checker.happened({ kind: 'installed', machine: 'n1', plan });
    }
    expect(said()).toEqual([
      `S4 n1 restored ${other.sha256} by ${plan.id}, but plan ${plan.id} specifies ` +
        'different content',
    ]);
  });

  test('is never an empty member of the restored cluster', async () => {
    const { run, checker, said } = await checkedWorld();
    const plan = planOf(run, pinned);
    const [first, second] = [machineAt(run.world, 0), machineAt(run.world, 1)];
    const data = restoredData(plan, content, first.config.urls.peerAdvertise);
    first.disk.moveAside('test');
    first.disk.format(data);
    checker.happened({ kind: 'installed', machine: 'n1', plan });
    second.disk.moveAside('test');
    const empty = data.log.slice(1);
    second.disk.format({ ...data, log: empty });
    checker.check(run.world);
    expect(said()).toEqual([
      `S4 n2 restored nothing, but plan ${plan.id} specifies different content`,
    ]);
  });

  test('a request that no operator made is reported', async () => {
    const { checker, said } = await checkedWorld();
    const order = { kind: 'rebuild', snapshotId: null, lineage: 'old' } as const;
    checker.happened({ kind: 'chosen', machine: 'n1', keyspace: content, snapshotId: 'a', order });
    expect(said()).toEqual(['S2 n1 acts on a request to rebuild that no operator made']);
  });

  test('must be the snapshot that the request names', async () => {
    const { checker, said } = await checkedWorld();
    const order = { kind: 'approve', snapshotId: 'two', lineage: null } as const;
    const choice = { kind: 'chosen', machine: 'n1', keyspace: content } as const;
    checker.happened({ kind: 'ordered', machine: 'n1', order });
    checker.happened({ ...choice, snapshotId: 'two', order });
    expect(said()).toEqual([]);
    checker.happened({ ...choice, snapshotId: 'one', order });
    expect(said()).toEqual([`S4 n1 was asked for two, but chose one (${content.sha256})`]);
  });

  test('may be another snapshot at the requested revision only within the lineage', async () => {
    const { run, checker, said } = await checkedWorld();
    const store = storeOf(run.world);
    const [named, older] = store.snapshots;
    if (named === undefined || older === undefined) throw new Error('too few snapshots');
    const order = { kind: 'approve', snapshotId: `${named.id}@7`, lineage: null } as const;
    const choice = { kind: 'chosen', machine: 'n1', snapshotId: older.id, order } as const;
    checker.happened({ kind: 'ordered', machine: 'n1', order });
    checker.happened({ ...choice, keyspace: content });
    expect(said()).toEqual([]);
    checker.happened({ ...choice, keyspace: other });
    const record = { ...older.record, lineage: 'theirs' };
    store.put(recordKey(older.id), { kind: 'record', record });
    checker.happened({ ...choice, keyspace: content });
    expect(said()).toEqual(
      [other, content].map(
        ({ sha256 }) => `S4 n1 was asked for ${named.id}@7, but chose ${older.id} (${sha256})`,
      ),
    );
  });
});

describe('agreeing to a plan', () => {
  const restore = 'S1 n1 agreed to restore one, although the backup store was';
  const bootstrap = 'S1 n1 agreed to create a new cluster, although the backup store was';
  test.each<[Fact | null, readonly string[]]>([
    [null, [`${restore} null`, `${bootstrap} null`]],
    ['unreadable', [`${restore} unreadable`, `${bootstrap} unreadable`]],
    ['empty', [`${restore} empty`]],
    ['snapshot', [`${bootstrap} snapshot`]],
    ['ambiguous', [`${bootstrap} ambiguous`]],
  ])('is checked against a backup store reading of %s (S1)', async (fact, expected) => {
    const { run, checker, said } = await checkedWorld();
    const { snapshot, ...plan } = planOf(run, pinned);
    if (snapshot === undefined) throw new Error('it restores nothing');
    pin(run, checker, { ...plan, snapshot }, fact);
    pin(run, checker, { ...plan, id: 'new' }, fact);
    expect(said()).toEqual(expected);
  });

  test('needs no backup store reading if the request names the lineage', async () => {
    const { run, checker, said } = await checkedWorld();
    run.world.givenUp.add('named');
    pin(run, checker, planOf(run, { ...pinned, replaces: 'named' }), null);
    expect(said()).toEqual([]);
    pin(run, checker, planOf(run, { ...pinned, replaces: 'named by no operator' }), null);
    expect(said()).toEqual([`${restore} null`]);
  });
});

describe('data on a disk', () => {
  test('violates S3 if it disappears, unless moved aside or lost with the disk', async () => {
    const { run, checker, said } = await checkedWorld();
    checker.check(run.world);
    const [moved, lost, gone] = run.world.machines;
    moved?.disk.moveAside('test');
    lost?.disk.wipe();
    checker.check(run.world);
    expect(said()).toEqual([]);
    const oldData = gone?.disk.data;
    if (oldData === undefined || oldData === null) throw new Error('n3 has no data');
    gone?.disk.format({ ...oldData });
    checker.check(run.world);
    expect(said()).toEqual([`S3 the data of member ${oldData.memberId} is gone from n3`]);
  });
});

test('a cluster that is restored from its backup store violates no rule', async () => {
  let world: World | null = null;
  const checker = new RestoreChecker(() => world as unknown as World);
  const late: Pick<RestoreChecker, 'happened' | 'stepped'> = {
    happened: (event) => world && checker.happened(event),
    stepped: (e2dProcess, entry) => world && checker.stepped(e2dProcess, entry),
  };
  const { run } = await backedUpWorld([late]);
  world = run.world;
  await loseAllDisks(run);
  await run.pass(40_000);
  checker.check(run.world);
  expect(run.world.machines.map(({ disk }) => disk.data?.log[0]?.command.kind)).toEqual([
    'restored',
    'restored',
    'restored',
  ]);
  expect(checker.violations).toEqual([]);
});

test('all members of a restored cluster use the same content and plan', async () => {
  const { installed } = await restoredWorld();
  expect(installed.map(({ machine }) => machine).sort()).toEqual(['n1', 'n2', 'n3']);
  expect(new Set(installed.map(({ plan }) => JSON.stringify(plan))).size).toBe(1);
});
