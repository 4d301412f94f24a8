import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cp, mkdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Etcd3 } from 'etcd3';
import { TestCluster } from '../test/support/cluster.ts';
import { LoopbackBlock } from '../test/support/loopback.ts';
import { childEnvironment, type TestNode } from '../test/support/test-node.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { printTable, secondsOf } from './compare.ts';
import {
  clientOf,
  flushDisk,
  keyAt,
  largeQuota,
  longestWriteMs,
  runTool,
} from './digest-database.ts';
import { NamedSamples } from './named-samples.ts';
import { cpuSeconds, peakResidentMb } from './process-use.ts';

const [writes, writers] = [10_000, 50];
const withinMs = 600_000;
const subject = 'e2d';
const longest = 'Longest write, ms';
const reference = 'Longest write during `etcdctl snapshot save`, ms';

/** Takes a node through its first snapshot, a compaction, a restart of e2d and a restore. */
export async function measureNode(file: string, runs: number): Promise<void> {
  const flags = [
    `--etcd-extra-args=${largeQuota}`,
    '--backup-delay=1s',
    '--snapshot-verify-interval=off',
  ];
  // Tests give etcd one thread, which would lengthen its writes.
  const places = [{ host: new LoopbackBlock().next(), commandPrefix: ['env', '-u', 'GOMAXPROCS'] }];
  const cluster = new TestCluster({ size: 1, defaultTimeouts: true, flags, places });
  const node = cluster.node(0);
  const [machine, template] = [dirname(node.dataDir), join(cluster.directory, 'template')];
  const store = `--snapshot-backup-url=file://${machine}/store/`;
  const samples = new NamedSamples();
  try {
    await restore(node, file);
    await rename(node.dataDir, template);
    for (let run = 0; run < runs; run += 1) {
      await rm(machine, { recursive: true });
      await mkdir(join(machine, 'store'), { recursive: true });
      await cp(template, node.dataDir, { recursive: true });
      await flushDisk(machine);
      const figures = await backUp(node, store);
      await node.killBoth();
      await node.loseDisk();
      samples.add(subject, {
        ...figures,
        'Restore, s': await secondsOf(() => restore(node, 'latest', store)),
      });
    }
  } finally {
    await cluster.destroy();
  }
  samples.print('One node');
  printGoal(samples);
}

/** `TestNode.run` would give up after a minute. */
function restore({ program, host, dataDir }: TestNode, ...args: string[]): Promise<unknown> {
  const flags = ['--yes', '--name=n1', '--host', host, '--data-dir', dataDir];
  const [command = '', ...rest] = [...program, 'snapshot', 'restore', ...args, ...flags];
  const env = { ...childEnvironment(), GOMAXPROCS: undefined };
  return promisify(execFile)(command, rest, { env, timeout: withinMs });
}

async function backUp(node: TestNode, store: string) {
  node.start(store);
  const url = `http://${node.endpoint}`;
  const isHealthy = async () => (await fetch(`${url}/health`)).ok;
  await waitUntil(isHealthy, { what: 'etcd is healthy', withinMs, everyMs: 20 });
  const client = clientOf(url);
  try {
    const snapshotMs = await longestWriteMs(client, () => backedUp(node, client));
    const cpuBefore = cpuSeconds(node.e2dPid!);
    await overwrite(client);
    const revision = await backedUp(node, client);
    const cpuMicros = (1e6 * (cpuSeconds(node.e2dPid!) - cpuBefore)) / writes;
    const compact = () => client.kv.compact({ revision, physical: true });
    const compactionMs = await longestWriteMs(client, compact);
    const peakMb = peakResidentMb(node.e2dPid!);
    const restartMs = await longestWriteMs(client, async () => {
      await node.killE2d();
      node.start(store);
      await backedUp(node, client);
    });
    const copy = join(node.dataDir, 'copy.db');
    const save = () => runTool('etcdctl', '--endpoints', url, 'snapshot', 'save', copy);
    const saveMs = await longestWriteMs(client, save);
    await backedUp(node, client);
    return {
      'Longest write during the first snapshot, ms': snapshotMs,
      'Longest write during the compaction, ms': compactionMs,
      'Longest write during the restart, ms': restartMs,
      [longest]: Math.max(snapshotMs, compactionMs, restartMs),
      [reference]: saveMs,
      'Peak memory of e2d, MB': Math.max(peakMb, peakResidentMb(node.e2dPid!)),
      'CPU of e2d for each write, µs': cpuMicros,
    };
  } finally {
    client.close();
  }
}

/** Each write is its own revision, as with Kubernetes. */
async function overwrite(client: Etcd3): Promise<void> {
  const write = async (_: unknown, writer: number) => {
    for (let at = writer; at < writes; at += writers)
      await client.put(keyAt(at)).value(randomBytes(900));
  };
  await Promise.all(Array.from({ length: writers }, write));
}

/** Waits until a new revision is stored and verified. */
async function backedUp(node: TestNode, client: Etcd3): Promise<number> {
  const revision = Number((await client.put('/probe').value('v')).header.revision);
  const isDone = async () => {
    const health = (await node.report()).snapshots?.health;
    const stored = health?.restorableRevision ?? 0;
    const verified = health?.verifiedRevision ?? 0;
    return Math.min(stored, verified) >= revision;
  };
  const what = `revision ${revision} is backed up`;
  await waitUntil(isDone, { what, withinMs, everyMs: 250, explain: () => node.explain() });
  return revision;
}

function printGoal(samples: NamedSamples): void {
  const stall = {
    measure: 'Longest write (reference: `etcdctl snapshot save`)',
    unit: 'ms',
    e2d: samples.of(subject, longest),
    reference: samples.of(subject, reference),
    goal: 'at most 1.5 times, plus 250 ms',
    met: (e2d: number, etcdctl: number) => e2d <= 1.5 * etcdctl + 250,
  };
  printTable([stall]);
}
