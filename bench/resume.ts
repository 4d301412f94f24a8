/**
 * Measures a rolling restart of 3 members in which one e2d is killed while it holds the restart
 * lock, and is started again at once. The reference is the same restart without the kill.
 */
import { TestCluster } from '../test/support/cluster.ts';
import { KillSwitch } from '../test/support/kill-switch.ts';
import { LoopbackBlock } from '../test/support/loopback.ts';
import { runOrThrow } from './command.ts';
import { measureAlternately, parseRuns, printTable, secondsOf } from './compare.ts';

const killSwitch = new KillSwitch();
const block = new LoopbackBlock();
const places = [[], killSwitch.commandPrefix, []].map((commandPrefix) => ({
  host: block.next(),
  commandPrefix,
}));
const cluster = new TestCluster({ size: 3, defaultTimeouts: true, places });
const restartAll = () => runOrThrow(cluster.node(0), 'restart', '--all', '--yes', '--wait');

async function restartWithKill(): Promise<void> {
  const killed = cluster.node(1);
  killSwitch.arm(/"id":"handOverBeforeRestart","src"/);
  await Promise.all([restartAll(), killed.hasExited(60_000).then(() => killed.start())]);
}

try {
  await cluster.startHealthy();
  const measurements = await measureAlternately(parseRuns(process.argv, 5), {
    before: async () => {
      await cluster.isHealthy();
      await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    },
    e2d: () => secondsOf(restartWithKill),
    reference: () => secondsOf(restartAll),
  });
  printTable([
    {
      measure: 'rolling restart with a killed lock holder (reference: without the kill)',
      unit: 's',
      ...measurements,
      goal: 'no wait for the lock: at most 2 s more, for e2d to start again',
      met: (e2d, reference) => e2d <= reference + 2,
      requiredWaits: ['S27: the new e2d repeats the preflight before it stops etcd'],
    },
  ]);
} finally {
  await cluster.destroy();
  killSwitch.remove();
}
