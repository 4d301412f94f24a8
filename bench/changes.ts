/**
 * Measures the cost of continuous backup at 10,000 writes a second, with the backup store available
 * and with it unavailable.
 */
import { rename } from 'node:fs/promises';
import { Etcd3 } from 'etcd3';
import { TestCluster } from '../test/support/cluster.ts';
import { fileTestStore } from '../test/support/shelf.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { parseRuns, printTable, type Row } from './compare.ts';
import { cpuSeconds, residentMb } from './process-use.ts';
import { writeSteadily } from './write-load.ts';

const windowSeconds = 20;
const keysPerSecond = 10_000;

const windows = parseRuns(process.argv, 3);
const { directory, shelf, remove } = fileTestStore();
const cluster = new TestCluster({ size: 1, defaultTimeouts: true, flags: shelf.access });
const node = cluster.node(0);
const client = new Etcd3({ hosts: node.endpoint });
try {
  await cluster.startHealthy();
  await shelf.hasSnapshot(0, { cluster });
  const rows = await measure('stored');
  await rename(directory, `${directory}.away`);
  rows.push(
    ...(await measure('backup store unreachable').finally(() =>
      rename(`${directory}.away`, directory),
    )),
  );
  const { revision } = await node.gateway.status();
  await waitUntil(async () => (await node.report()).snapshots?.changes?.revision === revision, {
    what: 'the backup store has caught up',
    withinMs: 120_000,
  });
  printTable(rows);
} finally {
  client.close();
  await cluster.destroy();
  remove();
}

async function measure(name: string): Promise<Row[]> {
  const pids = [node.e2dPid ?? Number.NaN, node.etcdPid];
  const [cpu, memory]: [number[][], number[][]] = [[], []];
  for (let window = 0; window < windows; window += 1) {
    const before = pids.map(cpuSeconds);
    const seconds = await writeSteadily(client, { keysPerSecond, seconds: windowSeconds });
    cpu.push(pids.map((pid, at) => (100 * (cpuSeconds(pid) - (before[at] ?? 0))) / seconds));
    memory.push(pids.map(residentMb));
    const rate = Math.round((windowSeconds * keysPerSecond) / seconds);
    console.error(`${name}, window ${window + 1} of ${windows}: ${rate} keys a second`);
  }
  const toSides = (pairs: readonly number[][]) => ({
    e2d: pairs.map(([e2d = 0]) => e2d),
    reference: pairs.map(([, etcd = 0]) => etcd),
  });
  const subject = `of e2d at ${keysPerSecond} writes a second, ${name} (reference: its etcd)`;
  return [
    {
      measure: `CPU ${subject}`,
      unit: '% of one core',
      ...toSides(cpu),
      goal: 'less than a core',
      met: (e2d) => e2d < 100,
    },
    {
      measure: `resident memory ${subject}`,
      unit: 'MB',
      ...toSides(memory),
      goal: 'at most 256 MB',
      met: (e2d) => e2d <= 256,
    },
  ];
}
