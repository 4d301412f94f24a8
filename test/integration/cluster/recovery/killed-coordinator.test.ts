import { expect, test } from 'vitest';
import { killPoints } from '../../../support/samples.ts';
import { rollBackWithKill, startKillFixture } from './kills.ts';

/**
 * The kill points, in order. Until the coordinator moves its data, the request dies with it.
 * However, other nodes may have seen the commit and then complete the restore.
 */
const killSteps = [
  ['securing', /"id":"secureBeforeRestore","src"/, 'as before'],
  ['choosing', /"id":"chooseSnapshot","src"/, 'as before'],
  ['staging', /"id":"stageSnapshot","src"/, 'as before'],
  ['vouching', /"id":"vouchForOrder","src"/, 'as before'],
  ['pinning its acknowledgement', /acknowledge\W+step of restore plan/, 'as before'],
  ['having proposed', /pinRestore","output":{[^{]*"plan":{"stage":"acknowledged"/, 'as before'],
  ['pinning the commit', /commit\W+step of restore plan/, 'as before'],
  [
    'having committed',
    /pinRestore","output":{[^{]*"plan":{"stage":"committed"/,
    'one or the other',
  ],
  ['pinning the launch', /launch\W+step of restore plan/, 'one or the other'],
  ['shuttingOut', /"id":"stopReplacedEtcd","src"/, 'one or the other'],
  ['installing', /"id":"installSnapshot","src"/, 'one or the other'],
  ['having moved its data aside', /renamed .* to .*\.restored$/, 'gone back'],
  ['having moved the restored data in', /renamed .*restoring.* to .*\/data\/member$/, 'gone back'],
  ['having installed', /"xstate.done.actor.installSnapshot"/, 'gone back'],
] as const;

test('if the coordinator’s e2d is killed during a rollback, the step decides the outcome', async () => {
  const fixture = await startKillFixture();
  for (const outcome of ['as before', 'one or the other', 'gone back']) {
    const steps = killSteps.filter(([, , expectedOutcome]) => expectedOutcome === outcome);
    for (const [name, moment] of killPoints(steps)) {
      const actual = await rollBackWithKill(fixture, { victim: 0, moment });
      expect([actual, 'one or the other'], name).toContain(outcome);
    }
  }
});
