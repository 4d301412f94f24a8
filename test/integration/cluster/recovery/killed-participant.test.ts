import { expect, test } from 'vitest';
import { killPoints } from '../../../support/samples.ts';
import { rollBackWithKill, startKillFixture } from './kills.ts';

/** The kill points, in order. The coordinator abandons a plan if a participant is not alive. */
const killSteps = [
  ['staging', /"id":"stageSnapshot","src"/],
  ['asking', /"id":"askForOrder","src"/],
  ['pinning its acknowledgement', /acknowledge\W+step of restore plan/],
  ['having acknowledged', /pinRestore","output":{[^{]*"plan":{"stage":"acknowledged"/],
  ['pinning the launch', /launch\W+step of restore plan/],
  ['shuttingOut', /"id":"stopReplacedEtcd","src"/],
  ['installing', /"id":"installSnapshot","src"/],
  ['having moved its data aside', /renamed .* to .*\.restored$/],
  ['having moved the restored data in', /renamed .*restoring.* to .*\/data\/member$/],
  ['having installed', /"xstate.done.actor.installSnapshot"/],
] as const;

test('if a participant’s e2d is killed at any step, either all nodes roll back or none', async () => {
  const fixture = await startKillFixture();
  const outcomes = new Map<string, string>();
  for (const [name, moment] of killPoints(killSteps)) {
    outcomes.set(name, await rollBackWithKill(fixture, { victim: 2, moment }));
  }
  const launched = killSteps.slice(4).flatMap(([name]) => outcomes.get(name) ?? []);
  expect(launched, 'who is to launch is never left behind').toEqual(
    launched.map(() => 'gone back'),
  );
});
