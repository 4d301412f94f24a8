import { expect, test } from 'vitest';
import { dataKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { ChangeLogChecker } from '../../../../../src/tools/simulation/checkers/change-log.ts';
import { applyChanges } from '../../../../../src/tools/simulation/store/apply-changes.ts';
import { continuousBackupWorld } from '../changing-world.ts';
import { restoredWorld } from './restored-world.ts';
import { storeOf } from './run-world.ts';

/**
 * A cluster with four segments. `choose` simulates a restore that replays only the given changes.
 */
async function checkedWorld() {
  const world = await continuousBackupWorld();
  const { run, write, state, stored } = world;
  await write(4);
  state.check(run.world);
  const store = storeOf(run.world);
  const snapshotId = store.snapshots[0]?.id ?? '';
  const data = store.objects.get(dataKey(snapshotId));
  if (data?.kind !== 'data') throw new Error('no snapshot was taken');
  const changes = store.segments.flatMap(([, segment]) => segment.changes);
  const choose = (replayed: typeof changes) => {
    const keyspace = applyChanges(data.keyspace, replayed);
    const choice = { machine: 'n1', snapshotId, keyspace, shown: store.shownSegments };
    for (const one of [state, stored]) one.happened({ kind: 'chosen', ...choice, order: null });
  };
  return { ...world, store, changes, choose };
}

test('accepts a complete change log and a restore of all of it', async () => {
  const { run, stored, changes, choose, said } = await checkedWorld();
  await run.pass(3_000);
  choose(changes);
  stored.finish(run.world);
  expect(said()).toEqual([]);
});

test('reports a restore that skips a change, giving a state that never existed', async () => {
  const { changes, choose, said } = await checkedWorld();
  choose(changes.toSpliced(1, 1));
  expect(said()).toContainEqual(expect.stringMatching(/^n1 chose keys that the cluster never had/));
});

test('reports a restore that ends early, even at a gap', async () => {
  const { changes, choose, said, strike } = await checkedWorld();
  choose(changes.slice(0, -1));
  strike('segment-missing', 0.02);
  choose(changes.slice(0, -2));
  const without = expect.stringContaining(`without revision ${changes.at(-1)?.revision},`);
  expect(said()).toEqual([without, without]);
});

test('reports a write that is not backed up in time, and one that follows a gap', async () => {
  const { run, store, stored, write, said } = await checkedWorld();
  store.isFull = true;
  await write(1, 3_500);
  stored.finish(run.world);
  store.isFull = false;
  await run.pass(10_000);
  stored.finish(run.world);
  expect(said()).toEqual([expect.stringMatching(/its backup cannot restore revision \d+/)]);
  await write(2, 3_500);
  store.lose(store.shownSegments.at(-2) ?? '');
  stored.finish(run.world);
  expect(said()).toHaveLength(2);
});

test('reports a restore of a cluster whose successor has a listed snapshot', async () => {
  const { run, events } = await restoredWorld();
  const first = events.find((event) => event.kind === 'chosen')!;
  const checker = new ChangeLogChecker(() => run.world);
  checker.happened(first);
  expect(checker.violations).toEqual([]);
  checker.happened({ ...first, shown: [...storeOf(run.world).objects.keys()] });
  expect(checker.violations).toMatchObject([{ rule: 'S1' }]);
});
