/**
 * Measures `npm start` on a fresh clone of the latest commit until etcd answers. The reference only
 * installs the packages. All packages are in npm's cache.
 */
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { killAllIn, signal } from '../src/tools/playground/processes.ts';
import { EtcdGateway } from '../test/support/etcd-gateway.ts';
import { LoopbackBlock } from '../test/support/loopback.ts';
import { childEnvironment } from '../test/support/test-node.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { measureAlternately, parseRuns, printTable } from './compare.ts';

/** Unlike a test node, npm may need an extra CA to reach its registry. */
const npmEnvironment = {
  ...childEnvironment(),
  NODE_EXTRA_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'],
};

const run = promisify(execFile);
const root = resolve(import.meta.dirname, '..');
const hosts = new LoopbackBlock();

async function secondsInClone(action: (clone: string) => Promise<unknown>): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-clone-'));
  try {
    const clone = join(directory, 'e2d');
    await run('git', ['clone', '--quiet', root, clone]);
    const startedAt = performance.now();
    await action(clone);
    return (performance.now() - startedAt) / 1_000;
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function startUntilServed(clone: string): Promise<void> {
  const host = hosts.next();
  const gateway = new EtcdGateway(`${host}:2379`);
  const npm = spawn('npm', ['start', '--', '--host', host], {
    cwd: clone,
    env: { ...npmEnvironment, STATE_DIRECTORY: join(clone, 'machine') },
    stdio: ['ignore', 'ignore', 'inherit'],
    // A separate process group lets npm and its children be killed together.
    detached: true,
  });
  const killAll = () => {
    if (npm.pid !== undefined) signal(-npm.pid, 'SIGKILL');
    killAllIn(clone);
  };
  process.once('exit', killAll);
  try {
    await waitUntil(() => gateway.readLinearizably().then(() => true), {
      what: 'the etcd of `npm start` answers',
      withinMs: 300_000,
    });
  } finally {
    gateway.close();
    process.off('exit', killAll);
    killAll();
  }
}

const install = () =>
  secondsInClone((clone) => run('npm', ['run', 'setup'], { cwd: clone, env: npmEnvironment }));

await install();
const measurements = await measureAlternately(parseRuns(process.argv, 3), {
  e2d: () => secondsInClone(startUntilServed),
  reference: install,
});
printTable([
  {
    measure: '`npm start` on a fresh clone until etcd answers (reference: `npm ci`)',
    unit: 's',
    ...measurements,
    goal: 'at most 25 s',
    met: (e2d) => e2d <= 25,
  },
]);
