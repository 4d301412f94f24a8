/** Compares `e2d node leave --wait` for the leader of 3 with a script that does the same. */
import { setTimeout as pause } from 'node:timers/promises';
import { TestCluster } from '../test/support/cluster.ts';
import { runOrThrow } from './command.ts';
import { measureAlternately, parseRuns, printTable, secondsOf } from './compare.ts';
import { PlainCluster, removeLeaderByScript } from './plain-cluster.ts';
import { e2dTuningFlags } from './tuning.ts';

/** etcd rejects membership changes until all members have been connected for 5 s. */
const warmUpMs = 6_000;
const flags = await e2dTuningFlags();

async function leaveByE2d(): Promise<number> {
  const cluster = new TestCluster({ size: 3, defaultTimeouts: true });
  try {
    await cluster.startHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    await pause(warmUpMs);
    const [leader, follower] = [await cluster.leader(), await cluster.follower()];
    const args = ['node', 'leave', leader.name ?? '', '--yes', '--wait'];
    const seconds = await secondsOf(() => runOrThrow(follower, ...args));
    await cluster.isHealthy(cluster.nodes.filter((node) => node !== leader));
    return seconds;
  } finally {
    await cluster.destroy();
  }
}

async function leaveByScript(): Promise<number> {
  const cluster = new PlainCluster(3, flags);
  try {
    await cluster.startHealthy();
    await pause(warmUpMs);
    return await secondsOf(() => removeLeaderByScript(cluster));
  } finally {
    await cluster.destroy();
  }
}

const runs = parseRuns(process.argv, 5);
printTable([
  {
    measure: 'the leader of 3 leaves',
    unit: 's',
    ...(await measureAlternately(runs, { e2d: leaveByE2d, reference: leaveByScript })),
    goal: 'at most 3 s',
    met: (e2d) => e2d <= 3,
    requiredWaits: ['etcd: confirms a leadership transfer after 0.1 s (also in the reference)'],
  },
]);
