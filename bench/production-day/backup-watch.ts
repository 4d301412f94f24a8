import { writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { waitUntil } from '../../test/support/wait-until.ts';
import { withinMs } from '../plain-cluster.ts';
import { peakResidentMb } from '../process-use.ts';
import type { Load } from './load.ts';
import type { Daemon, Side } from './side.ts';

const everyMs = 500;

/** Returns a function that reads the last stored revision. It asks only the writer, once found. */
function storedRevisionReader(side: Side): () => Promise<number> {
  let [stored, writer]: [number, Daemon | null] = [0, null];
  return async () => {
    for (const daemon of writer === null ? side.daemons() : [writer]) {
      const { changes, health } = (await daemon.report().catch(() => null))?.snapshots ?? {};
      stored = Math.max(stored, health?.restorableRevision ?? 0);
      writer = changes === undefined ? null : daemon;
      if (writer !== null) break;
    }
    return stored;
  };
}

/** Writes a key, and waits until it can be restored. */
export async function awaitBackup(side: Side, value = ''): Promise<void> {
  const put = () => side.members[0]?.gateway.put('/marker', value);
  const revision = await waitUntil(put, { what: 'etcd accepts a write', withinMs });
  const read = storedRevisionReader(side);
  const what = `revision ${revision} is backed up`;
  await waitUntil(async () => (await read()) >= revision, { what, withinMs, everyMs });
}

/** Waits for the comparison or snapshot that an event caused, so that it ends in its own phase. */
export async function awaitVerified(side: Side): Promise<void> {
  const isVerified = async () => {
    const reports = await Promise.all(side.daemons().map((daemon) => daemon.report()));
    const states = reports.flatMap(({ snapshots }) => snapshots ?? []);
    const health = states.find(({ changes }) => changes !== undefined)?.health;
    if (health === undefined || states.some(({ state }) => state === 'taking')) return false;
    return !health.isUncompared && health.verifiedRevision === health.restorableRevision;
  };
  await waitUntil(isVerified, { what: 'the backup is verified', withinMs, everyMs });
}

/** Measures the lag by the client's own clock, until `signal` is aborted. */
export async function longestLagSeconds(side: Side, load: Load, signal: AbortSignal) {
  const read = storedRevisionReader(side);
  let longestMs = 0;
  while (!signal.aborted) {
    longestMs = Math.max(longestMs, load.ageAfterMs(await read()));
    await pause(everyMs);
  }
  return longestMs / 1_000;
}

/** Returns the highest peak memory of a daemon since the last call, and resets the peaks. */
export function takePeakMb(side: Side): number {
  const pids = side.daemons().flatMap(({ pid }) => pid ?? []);
  const peakMb = Math.max(0, ...pids.map(peakResidentMb));
  for (const pid of pids) writeFileSync(`/proc/${pid}/clear_refs`, '5');
  return peakMb;
}
