import type { AdoptingMachine } from '../adoption/adopting-machine.ts';

/** Kills e2d after each rename and each systemctl call of a restore, the first time it happens. */
const hook = `import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
function done(step) {
  if ((process.env.KILL_AFTER ?? step) !== step) return;
  if (fs.readFileSync('/var/tmp/steps', 'utf8').split('\\n').includes(step)) return;
  fs.appendFileSync('/var/tmp/steps', step + '\\n');
  process.kill(process.pid, 'SIGKILL');
}
const { rename } = fs.promises;
fs.promises.rename = async (from, to) => {
  await rename(from, to);
  if (to.endsWith('/restore.json')) done(JSON.parse(fs.readFileSync(to)).stage);
  else if (/restore\\/member\\w+$/.test(to)) done('built');
  else if (!to.includes('/.e2d-restore/')) done(to.replace(/\\d{8}T\\d{6}Z/, 'TIME'));
};
const { execFile } = childProcess;
childProcess.execFile = (binary, args, options, callback) =>
  execFile(binary, args, options, (...result) => {
    if (args[1] === 'systemctl' && /^(stop|start|reset-failed)$/.test(args[2])) done(args[2]);
    callback(...result);
  });
syncBuiltinESMExports();
`;

/** Runs a command until it is killed after this step, and returns its output. */
export async function killAfterStep(machine: AdoptingMachine, command: string, step: string) {
  await machine.run('cat > /opt/kill.mjs; : > /var/tmp/steps', hook);
  return machine.run(
    `KILL_AFTER=${step} NODE_OPTIONS=--import=/opt/kill.mjs ${command} 2>&1 || test $? = 137
    grep -qx ${step} /var/tmp/steps`,
  );
}

/**
 * Repeats a command until it is no longer killed, and runs the script `check` after each kill.
 * Returns its output, and the steps after which it was killed.
 */
export async function killAfterEachStep(machine: AdoptingMachine, command: string, check = '') {
  await machine.run('cat > /opt/kill.mjs; : > /var/tmp/steps', hook);
  const output = await machine.run(`until NODE_OPTIONS=--import=/opt/kill.mjs ${command} 2>&1; do
      test $? = 137
      step=$(tail -n 1 /var/tmp/steps)
      ${check}
    done`);
  return { output, steps: (await machine.run('cat /var/tmp/steps')).split('\n') };
}
