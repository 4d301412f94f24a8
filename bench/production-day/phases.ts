import { randomUUID } from 'node:crypto';
import { cpus, tmpdir } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { waitUntil } from '../../test/support/wait-until.ts';
import { secondsOf } from '../compare.ts';
import { flushDisk } from '../digest-database.ts';
import { withinMs } from '../plain-cluster.ts';
import { cpuSeconds } from '../process-use.ts';
import { findNodeWithRole } from '../roles.ts';
import { awaitBackup, awaitVerified, longestLagSeconds, takePeakMb } from './backup-watch.ts';
import { keyAt, keyCountOf } from './database.ts';
import { Load } from './load.ts';
import type { Figures, Result } from './results.ts';
import type { Side } from './side.ts';
import { tracedSince } from './traced-e2d.ts';

interface Options {
  readonly megabytes: number;
  /** Writes a second. */
  readonly rate: number;
  /** The length of the steady phase. */
  readonly seconds: number;
}

type Phase = (side: Side, options: Options) => Promise<Figures>;

/** etcd rejects membership changes until all members have been connected for 5 s. */
const connectedMs = 6_000;

const timed =
  (event: 'snapshot' | 'testRestore'): Phase =>
  (side, options) =>
    underLoad(side, options, async () => ({ seconds: await secondsOf(() => side[event]()) }));

const phases: Readonly<Record<Result['phase'], Phase>> = {
  snapshot: timed('snapshot'),
  steady: (side, options) =>
    underLoad(side, options, async (signal) => {
      side.watch?.(signal);
      const before = cpuTimesOf(side);
      await pause(1_000 * options.seconds);
      return cpuUseSince(before, side);
    }),
  'restore-test': timed('testRestore'),
  restart: (side, options) =>
    underLoad(side, options, async () => {
      const [before, startedAtMs] = [cpuTimesOf(side), performance.now()];
      const steps = await side.restart();
      const seconds = (performance.now() - startedAtMs) / 1_000;
      return { ...steps, ...cpuUseSince(before, side), seconds };
    }),
  async 'lost-disk'(side, options) {
    await pause(connectedMs);
    const lost = await findNodeWithRole(side.members, 'follower');
    return underLoad(side, options, async () => {
      await side.loseDisks([lost]);
      const startedAtMs = performance.now();
      const safetySeconds = await side.replace(lost);
      return { seconds: (performance.now() - startedAtMs) / 1_000, safetySeconds };
    });
  },
  async 'total-loss'(side, options) {
    const marker = hasE2d(side) ? randomUUID() : undefined;
    if (marker !== undefined) await awaitBackup(side, marker);
    await side.loseDisks(side.members);
    const seconds = await secondsOf(() => side.restore());
    return underLoad(side, options, async () => {
      await requireRestored(side, keyAt(keyCountOf(options.megabytes) - 1), marker);
      await side.settle();
      return { seconds };
    });
  },
};

export async function measurePhase(
  name: Result['phase'],
  side: Side,
  options: Options,
): Promise<Figures> {
  await flushDisk(tmpdir());
  takePeakMb(side);
  const sinceMs = Date.now();
  const figures = await phases[name](side, options);
  const { commandMb, ...steps } = tracedSince(sinceMs);
  const { seconds, safetySeconds = 0 } = figures;
  const excluded = safetySeconds + steps.replaySeconds + steps.verificationSeconds;
  return {
    ...figures,
    ...(seconds !== undefined && { ...steps, netSeconds: seconds - excluded }),
    ...(hasE2d(side) && { peakMb: Math.max(commandMb, takePeakMb(side)) }),
  };
}

/** Writes during the event and a second longer, and follows the lag until all is backed up. */
async function underLoad(
  side: Side,
  { megabytes, rate }: Options,
  event: (signal: AbortSignal) => Promise<Figures>,
): Promise<Figures> {
  const [load, ended] = [new Load(side, keyCountOf(megabytes)), new AbortController()];
  try {
    await load.start(rate);
    const lag = hasE2d(side) ? longestLagSeconds(side, load, ended.signal) : null;
    const figures = await event(ended.signal);
    await pause(1_000);
    const writes = await load.finish();
    if (lag === null) return { ...figures, ...writes };
    await awaitBackup(side);
    ended.abort();
    const afterwardsSeconds = await secondsOf(() => awaitVerified(side));
    return { ...figures, ...writes, afterwardsSeconds, lagSeconds: await lag };
  } finally {
    ended.abort();
    load.close();
  }
}

function cpuTimesOf(side: Side) {
  const sumOf = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0);
  const pids = side.daemons().flatMap(({ pid }) => pid ?? []);
  return {
    totalMs: sumOf(cpus().flatMap(({ times }) => Object.values(times))),
    idleMs: sumOf(cpus().map(({ times }) => times.idle)),
    e2dMs: 1_000 * sumOf(pids.map(cpuSeconds)),
  };
}

/** Shows whether slow writes come from busy cores, and how much of that is e2d's own work. */
function cpuUseSince(before: ReturnType<typeof cpuTimesOf>, side: Side): Figures {
  const now = cpuTimesOf(side);
  const percentOf = (field: 'idleMs' | 'e2dMs') =>
    (100 * (now[field] - before[field])) / (now.totalMs - before.totalMs);
  return { busyPercent: 100 - percentOf('idleMs'), e2dCpuPercent: percentOf('e2dMs') };
}

function hasE2d(side: Side): boolean {
  return side.daemons().length > 0;
}

async function requireRestored({ members }: Side, filledKey: string, marker: string | undefined) {
  for (const { gateway } of members) {
    const read = () => Promise.all([gateway.list(filledKey), gateway.list('/marker')]);
    const [[filled], [last]] = await waitUntil(read, { what: 'a member answers', withinMs });
    if (filled === undefined || last?.value !== marker)
      throw new Error(`${gateway.endpoint} lacks the restored keys.`);
  }
}
