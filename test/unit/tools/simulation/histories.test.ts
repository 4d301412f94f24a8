import { expect, test } from 'vitest';
import { historyWorld } from './history-world.ts';

test.each([1, 3] as const)(
  'a revert of %i nodes is noticed, although the last change repeats',
  async (size) => {
    const { run, put, untilServing, strike, copyMachines, loseDisks, said } = await historyWorld({
      size,
    });
    const revert = copyMachines();
    // Both histories begin with a restart, so that e2d's own writes take the same revisions.
    strike('power-cycle')();
    await untilServing();
    await put({ price: 'old', job: 'done' });
    const endOutage = strike('store-down');
    await revert();
    await put({ price: 'new', job: 'done' });
    endOutage();
    await run.pass(30_000);
    await put({ later: '1' });
    expect([await loseDisks(), said()]).toEqual([{ price: 'new', job: 'done', later: '1' }, []]);
  },
);

test('writes after a revert to before a restore are not dropped', async () => {
  const { run, put, strike, copyMachines, loseDisks, chosen } = await historyWorld();
  await put({ price: 'old' });
  const revert = copyMachines();
  strike('operator-restore');
  await run.pass(20_000);
  expect(chosen).toHaveLength(1);
  await put({ undone: '1' });
  await revert();
  await put({ later: '1' });
  await run.pass(120_000);
  expect(await loseDisks()).toEqual({ price: 'old', later: '1' });
});

test.each([
  [0, { job: 'done', price: 'new', later: '1' }],
  [1, { job: 'done', price: 'old', undone: '1', more: '1' }],
])(
  'after a revert that a stale listing hides, choice %i is one whole history',
  async (at, keys) => {
    const { put, strike, copyMachines, loseDisks, offeredPoints, restore } = await historyWorld();
    await put({ job: 'done' });
    const revert = copyMachines();
    const catchUp = strike('store-stale');
    await put({ price: 'old', undone: '1', more: '1' });
    await revert();
    await put({ price: 'new', later: '1' });
    catchUp();
    expect(await loseDisks()).toBeNull();
    expect(await restore(offeredPoints()[at])).toEqual(keys);
  },
);

test('a requested snapshot is not joined to the log of another history', async () => {
  const { run, put, save, strike, copyMachines, loseDisks, said } = await historyWorld({
    delayMs: 5_000,
  });
  await put({ job: 'done' }, 6_000);
  const revert = copyMachines();
  await put({ price: 'old' }, 100);
  const catchUp = strike('store-stale');
  // The log's own snapshot would be preferred.
  strike('snapshot-corrupt');
  await save();
  await revert();
  await put({ price: 'new', later: '1' });
  await run.pass(6_000);
  catchUp();
  expect([await loseDisks(), said()]).toEqual([null, []]);
});
