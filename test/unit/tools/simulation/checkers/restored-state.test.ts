import { expect, test } from 'vitest';
import { RestoredStateChecker } from '../../../../../src/tools/simulation/checkers/restored-state.ts';
import { continuousBackupWorld } from '../changing-world.ts';

test('S4: restored keys must match a log, which may be on the other deployment’s machine', async () => {
  const { run, chosen, write, lose } = await continuousBackupWorld();
  await write(3);
  const { data } = run.world.machines[0].disk;
  const upToDate = { disk: { data } };
  const behind = { disk: { data: { clusterId: data.clusterId, log: data.log, commit: 1 } } };
  await lose();
  const rulesBrokenWith = (machinesOfOtherDeployment) => {
    const checker = new RestoredStateChecker(() => run.world);
    checker.check({ machines: [behind], machinesOfOtherDeployment });
    checker.happened(chosen[0]);
    return checker.violations.map(({ rule }) => rule);
  };
  expect(rulesBrokenWith([])).toEqual(['S4']);
  expect(rulesBrokenWith([upToDate])).toEqual([]);
});
