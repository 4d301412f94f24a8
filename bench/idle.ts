/** Measures e2d's own memory and CPU over 60 s in an idle 3-node cluster. */
import { setTimeout as pause } from 'node:timers/promises';
import { TestCluster } from '../test/support/cluster.ts';
import { parseRuns, printTable } from './compare.ts';
import { cpuSeconds, residentMb } from './process-use.ts';

const windowMs = 60_000;
const warmUpMs = 15_000;

/** Each window yields three values, one per node. */
const windows = parseRuns(process.argv, 3);
const cluster = new TestCluster({ size: 3, defaultTimeouts: true });
const samples = { e2dMb: [] as number[], e2dCpu: [] as number[], etcdMb: [] as number[] };
const etcdCpu: number[] = [];
try {
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  await pause(warmUpMs);
  const e2dPids = cluster.nodes.map((node) => requirePid(node.e2dPid));
  const etcdPids = cluster.nodes.map((node) => node.etcdPid);
  for (let window = 0; window < windows; window += 1) {
    const before = [...e2dPids, ...etcdPids].map(cpuSeconds);
    await pause(windowMs);
    const after = [...e2dPids, ...etcdPids].map(cpuSeconds);
    const percent = after.map((seconds, index) => {
      return ((seconds - (before[index] ?? 0)) / (windowMs / 1_000)) * 100;
    });
    samples.e2dCpu.push(...percent.slice(0, e2dPids.length));
    etcdCpu.push(...percent.slice(e2dPids.length));
    samples.e2dMb.push(...e2dPids.map(residentMb));
    samples.etcdMb.push(...etcdPids.map(residentMb));
    console.error(`window ${window + 1} of ${windows}: ${percent.map((one) => one.toFixed(2))}`);
  }
} finally {
  await cluster.destroy();
}

printTable([
  {
    measure: 'resident memory of e2d, idle (reference: its etcd)',
    unit: 'MB',
    e2d: samples.e2dMb,
    reference: samples.etcdMb,
    goal: 'at most 75 MB',
    met: (e2d) => e2d <= 75,
  },
  {
    measure: 'CPU of e2d over 60 idle seconds (reference: its etcd)',
    unit: '% of one core',
    e2d: samples.e2dCpu,
    reference: etcdCpu,
    goal: 'at most 0.6 %',
    met: (e2d) => e2d <= 0.6,
  },
]);

function requirePid(pid: number | null): number {
  if (pid === null) throw new Error('an e2d has exited');
  return pid;
}
