/**
 * Compares the run time of `e2d version` and `e2d status` with an empty Node program. Also measures
 * a node's CPU time until etcd is launched, and until etcd answers.
 */
import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { TestCluster } from '../test/support/cluster.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { measureAlternately, parseRuns, printTable, type Row } from './compare.ts';
import { cpuSeconds } from './process-use.ts';

const run = promisify(execFile);
const main = resolve(import.meta.dirname, '../dist/src/cli/main.js');
const runs = parseRuns(process.argv, 21);

async function measureNodeMs(...args: string[]): Promise<number> {
  const startedAt = performance.now();
  await run(process.execPath, args);
  return performance.now() - startedAt;
}

async function compare(command: string, ...args: string[]): Promise<Row> {
  await measureNodeMs(main, ...args);
  const measurements = await measureAlternately(runs, {
    e2d: () => measureNodeMs(main, ...args),
    reference: () => measureNodeMs('-e', '0'),
  });
  return {
    measure: `\`${command}\` (reference: \`node -e 0\`)`,
    unit: 'ms',
    ...measurements,
    goal: 'at most 3 times',
    met: (e2d, reference) => e2d <= 3 * reference,
  };
}

const starts = { launched: [] as number[], answers: [] as number[], bare: [] as number[] };

/** Records the CPU time of a node's first start, and that of an empty Node program. */
async function measureStart(): Promise<void> {
  const started = new TestCluster({ size: 1, defaultTimeouts: true });
  const node = started.node(0);
  const cpuMs = () => cpuSeconds(node.e2dPid ?? 0) * 1_000;
  try {
    started.start();
    const launched = { what: 'etcd is launched', withinMs: 45_000, everyMs: 2 };
    await waitUntil(() => node.etcdPids.length > 0, launched);
    starts.launched.push(cpuMs());
    await started.isHealthy();
    starts.answers.push(cpuMs());
  } finally {
    await started.destroy();
  }
  starts.bare.push(await cpuOfBareNode());
}

async function cpuOfBareNode(): Promise<number> {
  const script = 'const { user, system } = process.cpuUsage(); console.log(user + system)';
  return Number((await run(process.execPath, ['-e', script])).stdout) / 1_000;
}

for (let run = 0; run < runs; run += 1) await measureStart();

const cluster = new TestCluster({ size: 1, defaultTimeouts: true });
try {
  await cluster.startHealthy();
  await cluster.node(0).isSettled();
  printTable([
    await compare('e2d version', 'version'),
    await compare('e2d status', 'status', '--data-dir', cluster.node(0).dataDir),
    {
      measure: 'CPU of `e2d run` until its etcd is launched (reference: `node -e 0`)',
      unit: 'ms',
      e2d: starts.launched,
      reference: starts.bare,
      goal: 'at most 300 ms',
      met: (e2d) => e2d <= 300,
    },
    {
      measure: 'CPU of `e2d run` until its etcd answers',
      unit: 'ms',
      e2d: starts.answers,
      reference: null,
      goal: 'at most 600 ms',
      met: (e2d) => e2d <= 600,
    },
  ]);
} finally {
  await cluster.destroy();
}
