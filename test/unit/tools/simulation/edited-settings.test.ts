import { expect, test } from 'vitest';
import { continuousBackupWorld } from './changing-world.ts';
import { loseAllDisks, storeOf } from './checkers/run-world.ts';

test('S34: a new machine ignores etcd settings that were added to e2d.json', async () => {
  const launchedWith: unknown[] = [];
  const { run } = await continuousBackupWorld({
    happened: ({ kind }) => {
      if (kind === 'installed') launchedWith.push(run.world.machines[0].identity.wantedSettings);
    },
  });
  for (const { record } of storeOf(run.world).snapshots)
    Object.assign(record, { settings: { flags: { 'max-txn-ops': '1' } } });
  await loseAllDisks(run, false);
  await run.pass(5_000);
  expect(launchedWith).toEqual([undefined]);
});
