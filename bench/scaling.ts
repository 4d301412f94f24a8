/**
 * Checks that costs grow no faster than the work. Each row measures ten times the usual size, and
 * its reference is the usual size: the database, the write rate, and the number of snapshots.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Etcd3 } from 'etcd3';
import { callE2dJson } from '../test/support/call-e2d.ts';
import { TestCluster } from '../test/support/cluster.ts';
import { fileTestStore } from '../test/support/shelf.ts';
import { childEnvironment, testedE2d } from '../test/support/test-node.ts';
import { parseRuns, printTable, type Row } from './compare.ts';
import { syncDisk } from './disk.ts';
import { fill } from './filled-etcd.ts';
import { cpuSeconds, residentMb } from './process-use.ts';
import { writeSteadily } from './write-load.ts';

const run = promisify(execFile);
const runs = parseRuns(process.argv, 3);

interface Cost {
  readonly seconds: number;
  readonly memoryMb: number;
}

async function repeat(measure: () => Promise<Cost>): Promise<Cost[]> {
  const costs: Cost[] = [];
  while (costs.length < runs) costs.push(await measure());
  return costs;
}

const printPeakMemory =
  'process.on("exit",()=>console.error("peak",process.resourceUsage().maxRSS))';

/** Runs an e2d command, and returns its duration and peak memory. */
async function costOf(...args: readonly string[]): Promise<Cost> {
  const [program = '', ...script] = testedE2d;
  const hook = `--import=data:text/javascript,${encodeURIComponent(printPeakMemory)}`;
  const env = { ...childEnvironment(), NODE_OPTIONS: hook };
  const startedAtMs = performance.now();
  const { stderr } = await run(program, [...script, ...args], { env, maxBuffer: 2 ** 26 });
  const seconds = (performance.now() - startedAtMs) / 1_000;
  return { seconds, memoryMb: Number(/^peak (\d+)$/m.exec(stderr)?.[1]) / 1_024 };
}

async function save(megabytes: number): Promise<Cost[]> {
  const cluster = new TestCluster({ size: 1, defaultTimeouts: true });
  const node = cluster.node(0);
  try {
    await cluster.startHealthy();
    await node.isSettled();
    await fill(`http://${node.endpoint}`, megabytes);
    return await repeat(async () => {
      const { shelf, remove } = fileTestStore();
      await syncDisk();
      return costOf('snapshot', 'save', ...shelf.access, '--host', node.host).finally(remove);
    });
  } finally {
    await cluster.destroy();
  }
}

/** Returns the node's CPU time for 20 s of writes, and its resident memory afterwards. */
async function backUp(keysPerSecond: number): Promise<Cost[]> {
  const { shelf, remove } = fileTestStore();
  const cluster = new TestCluster({ size: 1, defaultTimeouts: true, flags: shelf.access });
  const client = new Etcd3({ hosts: cluster.node(0).endpoint });
  try {
    await cluster.startHealthy();
    await shelf.hasSnapshot(0, { cluster });
    const pid = cluster.node(0).e2dPid ?? Number.NaN;
    return await repeat(async () => {
      const before = cpuSeconds(pid);
      await writeSteadily(client, { keysPerSecond, seconds: 20 });
      return { seconds: cpuSeconds(pid) - before, memoryMb: residentMb(pid) };
    });
  } finally {
    client.close();
    await cluster.destroy();
    remove();
  }
}

async function list(snapshots: number): Promise<Cost[]> {
  const { shelf, remove } = fileTestStore();
  const cluster = new TestCluster({ size: 1, defaultTimeouts: true });
  const node = cluster.node(0);
  try {
    await cluster.startHealthy();
    await node.isSettled();
    for (let saved = 0; saved < snapshots; saved += 1) {
      await node.gateway.put('/bench', String(saved));
      await callE2dJson('snapshot', 'save', ...shelf.access, '--host', node.host);
    }
    return await repeat(() => costOf('snapshot', 'list', ...shelf.access));
  } finally {
    await cluster.destroy();
    remove();
  }
}

async function compare(
  describe: (size: number) => string,
  usualSize: number,
  measure: (size: number) => Promise<Cost[]>,
): Promise<Row[]> {
  const [usual, large] = [await measure(usualSize), await measure(10 * usualSize)];
  const row = (cost: keyof Cost, unit: string): Row => ({
    measure: `${describe(10 * usualSize)} (reference: ${usualSize})`,
    unit,
    e2d: large.map((one) => one[cost]),
    reference: usual.map((one) => one[cost]),
    goal: 'at most 10 times',
    met: (e2d, reference) => e2d <= 10 * reference,
  });
  return [row('seconds', 's'), row('memoryMb', 'MB')];
}

printTable([
  ...(await compare((size) => `save a database of ${size} MB`, 200, save)),
  ...(await compare((rate) => `CPU and memory at ${rate} writes a second`, 1_000, backUp)),
  ...(await compare((count) => `list ${count} snapshots`, 50, list)),
]);
