/**
 * Measures how fast `e2d backup` stores unusual writes, with a round trip of 10 ms to etcd.
 * `--scale X` multiplies the number of keys, `--only ID,ID` selects patterns, and `--managed` uses
 * `e2d run`, whose etcd is always local.
 */
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Etcd3 } from 'etcd3';
import type { StatusReport } from '../machines/status-report.ts';
import { openFileStore } from '../src/adapters/object-stores/directory/store.ts';
import { deadline } from '../src/base/clock/deadline.ts';
import { listChangeLog } from '../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { fileNameOf } from '../src/cluster/backup/change-log/segments/merged-names.ts';
import { readChangeLog } from '../src/cluster/backup/change-log/segments/read-change-log.ts';
import { snapshotRecordSchema } from '../src/cluster/backup/listing/snapshot-record.ts';
import { BackupProcess } from '../test/support/backup-process.ts';
import { TestCluster } from '../test/support/cluster.ts';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';
import { fileTestStore } from '../test/support/shelf.ts';
import { parsePositive, printTable, type Row, secondsOf } from './compare.ts';
import { keyPrefix, Load, type Pattern, patterns } from './pattern-loads.ts';
import { cpuSeconds, peakResidentMb } from './process-use.ts';
import { startProxies } from './production-day/surroundings.ts';

interface Writer {
  /** Clients reach etcd without a delay. */
  readonly clientUrl: string;
  readonly pid: number;
  report(): Promise<StatusReport>;
}

type CleanUps = (() => unknown)[];
type Result = Awaited<ReturnType<typeof timeUntilStored>>;

const roundTripMs = 10;
const sampleEveryMs = 200;
const maxExtraSeconds = 4;
const maxMemoryMb = 400;
/** e2d reads etcd's revision every 2 s, and the read itself takes time. */
const maxLagErrorSeconds = 3;

const { values: options } = parseArgs({
  options: { scale: { type: 'string' }, only: { type: 'string' }, managed: { type: 'boolean' } },
});
const scale = parsePositive(process.argv, '--scale', 1);
const ids = options.only?.split(',') ?? patterns.map((pattern) => pattern.id);
const interrupt = new AbortController();
const signal = deadline(300_000 * ids.length * Math.max(1, scale), interrupt.signal);
// An immediate exit would leave etcd and e2d running.
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => interrupt.abort());

const results = new Map<string, Result>();
const rows: Row[] = [];
for (const id of ids) {
  const unscaled = patterns.find((pattern) => pattern.id === id);
  if (unscaled === undefined) throw new Error(`bench/pattern-loads.ts has no pattern "${id}".`);
  const pattern = { ...unscaled, keys: Math.ceil(unscaled.keys * scale) };
  const result = await measure(pattern);
  console.error(`${pattern.name}: ${JSON.stringify(result)}`);
  results.set(id, result);
  rows.push(...rowsOf(pattern, result));
}
printTable([...rows, ...leaseRows(results.get('leased'), results.get('unleased'))]);

async function measure(pattern: Pattern): Promise<Result> {
  const { directory, remove } = fileTestStore();
  const cleanUps: CleanUps = [remove];
  try {
    const writer = await startWriter(directory, cleanUps);
    const client = new Etcd3({ hosts: writer.clientUrl });
    cleanUps.push(() => client.close());
    const load = new Load(pattern, client, signal);
    await timeUntilStored(() => client.put('/warm-up').value('').exec(), writer, client);
    await timeUntilStored(async () => pattern.prepare?.(load), writer, client);
    await load.untilExpiry();
    const result = await timeUntilStored(() => pattern.write(load), writer, client);
    await requireComplete(directory, load);
    return result;
  } finally {
    for (const cleanUp of cleanUps.reverse()) await cleanUp();
  }
}

async function startWriter(directory: string, cleanUps: CleanUps): Promise<Writer> {
  const flags = [
    ...['--snapshot-backup-url', `file://${directory}`],
    ...['--backup-delay', '1s', '--snapshot-verify-interval', 'off'],
  ];
  if (options.managed) {
    const cluster = new TestCluster({ size: 1, defaultTimeouts: true, flags });
    cleanUps.push(() => cluster.destroy());
    await cluster.startHealthy();
    const node = cluster.node(0);
    return { clientUrl: node.endpoint, pid: Number(node.e2dPid), report: () => node.report() };
  }
  const etcd = await startEtcdCluster(1);
  cleanUps.push(() => etcd.stop());
  const { clientUrl } = etcd.member(0);
  // In this process, the busy client would lengthen the round trip.
  const proxy = await startProxies(roundTripMs, [clientUrl]);
  cleanUps.push(proxy.stop);
  const backup = new BackupProcess(['--etcd-endpoints', proxy.urls, ...flags]);
  cleanUps.push(() => backup.destroy());
  await backup.hasStored(1);
  return { clientUrl, pid: Number(backup.pid), report: () => backup.report() };
}

/** Also compares the lag in status with the age of the oldest revision that is not stored. */
async function timeUntilStored(write: () => Promise<unknown>, writer: Writer, client: Etcd3) {
  const samples: { readonly revision: number; readonly atMs: number }[] = [];
  let [lagSeconds, reportedLagSeconds, isWriting] = [0, 0, true];
  const sample = async () => {
    for (;;) {
      const isLastRevision = !isWriting;
      const revision = Number((await client.maintenance.status()).header.revision);
      samples.push({ revision, atMs: performance.now() });
      const health = (await writer.report()).snapshots?.health;
      const nowMs = performance.now();
      const oldest = samples.find((one) => one.revision > (health?.restorableRevision ?? 0));
      if (oldest === undefined && isLastRevision) return;
      lagSeconds = Math.max(lagSeconds, (nowMs - (oldest?.atMs ?? nowMs)) / 1_000);
      reportedLagSeconds = Math.max(reportedLagSeconds, (health?.behindMs ?? 0) / 1_000);
      await pause(sampleEveryMs, undefined, { signal });
    }
  };
  const cpuSecondsBefore = cpuSeconds(writer.pid);
  const writing = secondsOf(write).finally(() => {
    isWriting = false;
  });
  const [writtenSeconds, storedSeconds] = await Promise.all([writing, secondsOf(sample)]);
  return {
    writtenSeconds,
    storedSeconds,
    lagSeconds,
    reportedLagSeconds,
    cpuSeconds: cpuSeconds(writer.pid) - cpuSecondsBefore,
    peakMb: peakResidentMb(writer.pid),
  };
}

/** Reads the change log as a restore does, and checks every value, lease, TTL and deletion. */
async function requireComplete(directory: string, load: Load): Promise<void> {
  const { objects } = openFileStore(directory);
  const listed = await objects.list('', { signal });
  const [first, ...others] = listed.filter((one) => fileNameOf(one) === 'e2d.json');
  if (first === undefined || others.length > 0) throw new Error('Expected exactly one snapshot.');
  const json: unknown = JSON.parse(await text(await objects.read(first.key, { signal })));
  const log = await listChangeLog(objects, snapshotRecordSchema.parse(json), { keys: [], signal });
  const ttls = new Map<string | undefined, number | null>();
  const found = { put: new Set<number>(), delete: new Set<number>() };
  for await (const revisions of readChangeLog(objects, log, { signal })) {
    for (const lease of revisions.flatMap(({ leases }) => leases))
      ttls.set(lease.id, lease.grantedSeconds);
    for (const event of revisions.flatMap(({ events }) => events)) {
      const key = Buffer.from(event.key).toString();
      if (!key.startsWith(keyPrefix)) continue;
      const index = Number(key.slice(keyPrefix.length));
      found[event.kind].add(index);
      if (event.kind === 'delete') continue;
      if (!load.pairAt(index).value.equals(event.value)) throw new Error(`${key}: wrong value.`);
      const { id, seconds } = load.leases.get(index) ?? {};
      if (event.leaseId !== id || ttls.get(id) !== seconds) throw new Error(`${key}: wrong lease.`);
    }
  }
  objects.close();
  const { keys, deletesKeys } = load.pattern;
  if (found.put.size !== keys || found.delete.size !== (deletesKeys ? keys : 0))
    throw new Error(`${keys} keys have ${found.put.size} puts and ${found.delete.size} deletions.`);
}

function rowsOf({ name, keys }: Pattern, result: Result): readonly Row[] {
  return [
    {
      measure: `${name}, ${keys} keys: stored (reference: written)`,
      unit: 'keys/s',
      e2d: [keys / result.storedSeconds],
      reference: [keys / result.writtenSeconds],
      goal: 'none',
      met: () => true,
    },
    {
      measure: `${name}: longest lag in status (reference: measured)`,
      unit: 's',
      e2d: [result.reportedLagSeconds],
      reference: [result.lagSeconds],
      goal: `within ${maxLagErrorSeconds} s`,
      met: (e2d, reference) => Math.abs(e2d - reference) <= maxLagErrorSeconds,
    },
    {
      measure: `${name}: peak memory`,
      unit: 'MB',
      e2d: [result.peakMb],
      reference: null,
      goal: `under ${maxMemoryMb}`,
      met: (e2d) => e2d < maxMemoryMb,
    },
  ];
}

function leaseRows(leased?: Result, unleased?: Result): readonly Row[] {
  if (leased === undefined || unleased === undefined) return [];
  const row = (start: string, secondsIn: (result: Result) => number): Row => ({
    measure: `Leased writes, from the ${start} until all are stored (reference: without leases)`,
    unit: 's',
    e2d: [secondsIn(leased)],
    reference: [secondsIn(unleased)],
    goal: `at most ${maxExtraSeconds} s more`,
    met: (e2d, reference) => e2d <= reference + maxExtraSeconds,
  });
  return [
    row('first', ({ storedSeconds }) => storedSeconds),
    row('last', ({ storedSeconds, writtenSeconds }) => storedSeconds - writtenSeconds),
  ];
}
