import { expect, test } from 'vitest';
import {
  SplitChecker,
  splitNoticeMs,
} from '../../../../../src/tools/simulation/checkers/splits.ts';
import { settledWorld } from './run-world.ts';

/** The second node has no label and knows only its own address, so e2d notices nothing. */
async function twoClusters() {
  const run = await settledWorld([], { size: 1 });

  for (const machine of run.world.addMachines()) machine.startE2d();
  await run.pass(10_000);
  const checker = new SplitChecker(run.world.time.nowMs());
  const found = () => checker.violations.map(({ sentence }) => sentence);
  return { ...run, checker, found };
}

test('two clusters may both be ready only for a while, and must ask for an operator', async () => {
  const { world, pass, checker, found } = await twoClusters();
  checker.check(world);
  expect(found()).toEqual([]);
  await pass(splitNoticeMs);
  checker.check(world);
  expect(found()).toEqual([
    'n1, n2 are all ready, but in different clusters',
    'two clusters serve with one label, but no operator is requested on n1',
    'two clusters serve with one label, but no operator is requested on n2',
  ]);
});

test('a split must not end because the clusters stop', async () => {
  const { world, pass, checker, found } = await twoClusters();
  checker.check(world);
  for (const machine of world.machines) machine.powerOff();
  await pass(splitNoticeMs);
  checker.check(world);
  expect(found()).toEqual([
    'old volumes have returned, and no node is ready',
    expect.stringContaining('no longer serves'),
    expect.stringContaining('no longer serves'),
  ]);
});
