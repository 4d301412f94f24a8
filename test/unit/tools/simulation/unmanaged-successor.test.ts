import { expect, test } from 'vitest';
import { inject } from '../../../../src/tools/simulation/faults.ts';
import { servingClusters } from '../../../../src/tools/simulation/health.ts';
import { statusOf } from '../../../../src/tools/simulation/status-of.ts';
import { clientOf, machineAt, memberIdOf, resultOf, settledWorld } from './checkers/run-world.ts';

test('S15: the old nodes report a recovered cluster that runs without e2d', async () => {
  const run = await settledWorld();
  const { world, pass } = run;
  const [recovered, old] = [machineAt(world, 0), machineAt(world, 1)];
  const oldId = memberIdOf(recovered);
  const fault = { atMs: 0, forMs: 0, machines: [0], strength: 0 };
  const resumeOld = inject(world, { ...fault, kind: 'operator-rebuild' });
  await pass(25_000);
  const startE2d = recovered.holdE2d();
  resumeOld?.();
  await pass(30_000);
  expect(servingClusters(world)).toHaveLength(2);
  const asksFor = (action: string) => ({
    needsOperator: true,
    waitingFor: { rule: 'S15', remedies: [{ action }] },
  });
  expect(statusOf(old)).toMatchObject(asksFor('start-members'));
  expect(statusOf(old)?.waitingFor?.sentence).toContain(recovered.config.urls.clientAdvertise);

  await resultOf(run, clientOf(world, old).remove(oldId), 20_000);
  expect(statusOf(old)).toMatchObject(asksFor('start-members'));

  startE2d();
  await pass(40_000);
  expect(statusOf(old)).toMatchObject(asksFor('choose-cluster'));
});
