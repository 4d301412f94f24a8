/**
 * Runs 3 nodes with continuous backup at 1,000 writes a second, and checks that e2d's memory, file
 * descriptors and state directory stay flat. It compares the last sixth of the run with the second
 * sixth, after the warm-up. `--minutes N` sets the duration (default 60). `--speed N` makes the
 * same writes and segments N times as fast.
 */
import { readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { TestCluster } from '../test/support/cluster.ts';
import { fileTestStore } from '../test/support/shelf.ts';
import type { TestNode } from '../test/support/test-node.ts';
import { median, parsePositive, printTable, type Row } from './compare.ts';
import { residentMb } from './process-use.ts';
import { writeSteadily } from './write-load.ts';

const minutes = parsePositive(process.argv, '--minutes', 60);
const speed = parsePositive(process.argv, '--speed', 1);
if (speed > 5) throw new Error('--speed must be at most 5, because a segment takes at least 1 s');
const sampleCount = 60;

function megabytesIn(directory: string, except?: string): number {
  const bytes = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.parentPath !== except)
    .map(({ parentPath, name }) => statSync(join(parentPath, name), { throwIfNoEntry: false }))
    .reduce((sum, file) => sum + (file?.size ?? 0), 0);
  return bytes / 2 ** 20;
}

function sampleOf({ e2dPid, eventsDir, host }: TestNode) {
  if (e2dPid === null) throw new Error(`e2d of ${host} has exited`);
  return {
    memory: residentMb(e2dPid),
    descriptors: readdirSync(`/proc/${e2dPid}/fd`).length,
    state: megabytesIn(dirname(eventsDir), eventsDir),
    events: megabytesIn(eventsDir),
  };
}

type Sample = ReturnType<typeof sampleOf>;

/** Only one node writes the backup, so each node is compared with itself. */
function rowsOf(name: string, samples: readonly Sample[]): Row[] {
  const sixth = sampleCount / 6;
  const sides = (field: keyof Sample) => ({
    e2d: samples.slice(-sixth).map((sample) => sample[field]),
    reference: samples.slice(sixth, 2 * sixth).map((sample) => sample[field]),
  });
  const flat = (slack: number) => ({
    goal: `at most 1.1 times, plus ${slack}`,
    met: (late: number, early: number) => late <= 1.1 * early + slack,
  });
  return [
    { measure: `${name}: resident memory`, unit: 'MB', ...sides('memory'), ...flat(2) },
    { measure: `${name}: file descriptors`, unit: 'open', ...sides('descriptors'), ...flat(2) },
    { measure: `${name}: state without the event log`, unit: 'MB', ...sides('state'), ...flat(1) },
    {
      measure: `${name}: event log`,
      unit: 'MB',
      ...sides('events'),
      goal: 'within its limit of 64 MB',
      met: (late) => late <= 64,
    },
  ];
}

const { shelf, remove } = fileTestStore();
const flags = [...shelf.access, '--backup-delay', `${Math.round(5_000 / speed)}ms`];
const cluster = new TestCluster({ size: 3, defaultTimeouts: true, flags });
const client = new Etcd3({ hosts: cluster.nodes.map(({ endpoint }) => endpoint) });
try {
  await cluster.startHealthy();
  await shelf.hasSnapshot(0, { cluster });
  const history: Sample[][] = [];
  while (history.length < sampleCount) {
    const seconds = (minutes * 60) / sampleCount / speed;
    await writeSteadily(client, { keysPerSecond: 1_000 * speed, seconds });
    const samples = cluster.nodes.map(sampleOf);
    history.push(samples);
    const memory = median(samples.map((sample) => sample.memory)).toFixed(0);
    console.error(`sample ${history.length} of ${sampleCount}: ${memory} MB`);
  }
  await cluster.isHealthy();
  printTable(
    cluster.nodes.flatMap(({ name, host }, at) =>
      rowsOf(
        name ?? host,
        history.flatMap((samples) => samples[at] ?? []),
      ),
    ),
  );
} finally {
  client.close();
  await cluster.destroy();
  remove();
}
