/**
 * Measures the time until there are 3 healthy voters, after one of 3 nodes loses its disk and
 * restarts immediately.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { TestCluster } from '../test/support/cluster.ts';
import { healthyView } from '../test/support/healthy-view.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import {
  type Measurement,
  measureAlternately,
  parseRuns,
  printTable,
  type Row,
} from './compare.ts';
import { PlainCluster, type PlainMember, replaceByScript } from './plain-cluster.ts';
import { findNodeWithRole, type Role } from './roles.ts';
import { e2dTuningFlags } from './tuning.ts';

/** etcd rejects membership changes until all members have been connected for 5 s. */
const warmUpMs = 6_000;

const flags = await e2dTuningFlags();
const runs = parseRuns(process.argv, 7);

/** Timing starts at the restart on the empty disk, right after the kill and the disk loss. */
function e2dMeasurement(cluster: TestCluster, role: Role): Measurement {
  return async () => {
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    await pause(warmUpMs);
    const lost = await findNodeWithRole(cluster.nodes, role);
    await lost.killBoth();
    await lost.loseDisk();
    const startedAt = performance.now();
    lost.start();
    await waitUntil(() => healthyView(cluster.nodes), {
      what: 'three voters are healthy again',
      withinMs: 120_000,
      everyMs: 20,
      explain: () => cluster.explain(),
    });
    return (performance.now() - startedAt) / 1_000;
  };
}

function referenceMeasurement(cluster: PlainCluster, role: Role): Measurement {
  return async () => {
    await pause(warmUpMs);
    const lost: PlainMember = await findNodeWithRole(cluster.nodes, role);
    await lost.kill();
    lost.loseDisk();
    const startedAt = performance.now();
    await replaceByScript(cluster, lost);
    await cluster.isHealthy();
    return (performance.now() - startedAt) / 1_000;
  };
}

async function compare(role: Role): Promise<Row> {
  // Every run removes a member, and by default e2d allows only a few removals an hour.
  const cluster = new TestCluster({
    size: 3,
    defaultTimeouts: true,
    flags: ['--max-removals-per-hour', '1000'],
  });
  const reference = new PlainCluster(3, flags);
  try {
    await cluster.startHealthy();
    await reference.startHealthy();
    const measurements = await measureAlternately(runs, {
      e2d: e2dMeasurement(cluster, role),
      reference: referenceMeasurement(reference, role),
    });
    return {
      measure: `the ${role} of 3 loses its disk, until 3 healthy voters`,
      unit: 's',
      ...measurements,
      goal: 'at most 1 s more',
      met: (e2d, other) => e2d <= other + 1,
      requiredWaits: [
        'S12: 1 s between two samples of the leader, to show that the old member does not follow',
        'S13: the learner stays close to the leader for 0.1 s',
        ...(role === 'leader' ? ['etcd: an election of 1 to 2 s (also in the reference)'] : []),
      ],
    };
  } finally {
    await cluster.destroy();
    await reference.destroy();
  }
}

const selectedRole = process.argv.find(
  (argument) => argument === 'follower' || argument === 'leader',
);
const roles: readonly Role[] =
  selectedRole === undefined ? ['follower', 'leader'] : [selectedRole as Role];
const rows: Row[] = [];
for (const role of roles) rows.push(await compare(role));
printTable(rows);
