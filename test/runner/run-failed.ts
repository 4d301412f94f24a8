// `npm run test:failed`: repeats each failed file with the settings of the run in which it failed.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { readFailedRuns, runSetting } from './failed-files.ts';

const vitest = join(import.meta.dirname, '../../node_modules/.bin/vitest');
const inherited = Object.entries(process.env).filter(([name]) => !runSetting.test(name));
const runs = readFailedRuns(process.cwd());

if (runs.length === 0) console.log('No failed test file is recorded.');
for (const { files, settings } of runs) {
  console.log(`Repeating:\n${files.map((file) => `  ${file}`).join('\n')}`);
  const { status, error } = spawnSync(vitest, ['run', ...files, ...process.argv.slice(2)], {
    env: { ...Object.fromEntries(inherited), ...settings },
    stdio: 'inherit',
  });
  if (error !== undefined) throw error;
  if (status !== 0) process.exitCode = 1;
}
