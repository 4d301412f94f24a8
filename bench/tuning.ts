import { readFileSync } from 'node:fs';
import { TestCluster } from '../test/support/cluster.ts';

/** Matches the etcd flags that affect performance. */
const tuning =
  /^--(heartbeat-interval|election-timeout|pre-vote|initial-election-tick-advance|snapshot-count|backend-[a-z-]+|unsafe-no-fsync|max-[a-z-]+)=/;

/**
 * Reads the tuning flags that e2d passes to etcd from a running etcd's command line, so that the
 * reference cluster can use the same ones.
 */
export async function e2dTuningFlags(): Promise<readonly string[]> {
  const cluster = new TestCluster({ size: 1, defaultTimeouts: true });
  try {
    await cluster.startHealthy();
    const argv = readFileSync(`/proc/${cluster.node(0).etcdPid}/cmdline`, 'utf8').split('\0');
    return argv.filter((argument) => tuning.test(argument));
  } finally {
    await cluster.destroy();
  }
}
