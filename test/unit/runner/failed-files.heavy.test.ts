import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectDirectory } from '../../architecture/project-files.ts';
import { readFailedRuns } from '../../runner/failed-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Logs each run with its seed, and has a second test that misbehaves while `broken` exists. */
const testFile = (name: string, misbehave: string) => `
  import { appendFileSync, existsSync } from 'node:fs';
  import { test } from 'vitest';
  test('first', () => appendFileSync('runs', '${name}:' + process.env.TEST_PROPERTY_SEED + ' '));
  test('second', () => { if (existsSync('broken')) { ${misbehave} } });`;

test('test:failed repeats only the failed files, with their settings, until they pass', () => {
  const root = temporaryDirectory('failed');
  const reporters = [`${projectDirectory}test/runner/failed-files.ts`];
  const files = {
    'vitest.config.mjs': `export default ${JSON.stringify({ test: { reporters } })}`,
    'passes.test.mjs': testFile('passes', ''),
    'fails.test.mjs': testFile('fails', 'throw new Error();'),
    'dies.test.mjs': testFile('dies', 'process.kill(process.pid, "SIGKILL");'),
    broken: '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
  symlinkSync(`${projectDirectory}node_modules`, join(root, 'node_modules'));

  function run(seed: string, command: string, ...args: string[]) {
    writeFileSync(join(root, 'runs'), '');
    const env = { ...process.env, TEST_PROPERTY_SEED: seed };
    const { status } = spawnSync(`node_modules/.bin/${command}`, args, { cwd: root, env });
    return { status, ran: readFileSync(join(root, 'runs'), 'utf8').match(/\S+/g)?.sort() ?? [] };
  }
  const repeat = () => run('1', 'tsx', `${projectDirectory}test/runner/run-failed.ts`);

  expect(run('7', 'vitest', 'run')).toEqual({ status: 1, ran: ['dies:7', 'fails:7', 'passes:7'] });
  expect(repeat()).toEqual({ status: 1, ran: ['dies:7', 'fails:7'] });
  rmSync(join(root, 'broken'));
  // A file stays failed if only a part of it passes, or if it passes with other settings.
  expect(run('7', 'vitest', 'run', 'fails', '-t', 'first').status).toBe(0);
  expect(run('1', 'vitest', 'run', 'dies').status).toBe(0);
  expect(repeat()).toEqual({ status: 0, ran: ['dies:7', 'fails:7'] });
  expect(readFailedRuns(root)).toEqual([]);
});
