/** Runs before a bundled test file. It records crashes, and stops at the first failed test. */
import { Session } from 'node:inspector';
import { beforeEach } from 'vitest';
import { isCrash } from './verdict.ts';

declare module 'vitest' {
  interface TaskMeta {
    crashes?: string[];
  }
}

const crashes = new Set<string>();
let hasFailed = false;

// The driver, the simulation and `expect` all catch errors, so a crash can end as an ordinary
// failed assertion. The debugger sees each error where it is thrown.
const session = new Session();
session.connect();
session.on('Debugger.paused', ({ params: { data } }) => {
  const [headline = ''] = String(Reflect.get(data ?? {}, 'description')).split('\n', 1);
  if (isCrash(headline)) crashes.add(headline);
});
session.post('Debugger.enable');
session.post('Debugger.setPauseOnExceptions', { state: 'all' });

beforeEach(({ task, skip, onTestFinished }) => {
  if (hasFailed) skip();
  onTestFinished(() => {
    hasFailed ||= task.result?.state === 'fail';
    task.meta.crashes = [...crashes];
  });
});
