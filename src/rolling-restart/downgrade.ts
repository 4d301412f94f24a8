import { minorOf } from '../../machines/versions/fit.ts';
import type { Timers } from '../clock/clock.ts';
import { pause } from '../clock/pause.ts';
import type { CallOptions, EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { EtcdFault } from '../etcd/client/etcd-fault.ts';

const callTimeoutMs = 2_000;
const lookEveryMs = 250;
/** etcd looks every four seconds whether its cluster, and then its data, has another version. */
const longestMs = 45_000;

interface Waiting {
  readonly clock: Timers;
  readonly signal: AbortSignal;
}

/**
 * Has etcd take its data to an earlier minor version such as `3.5`, and resolves once the data of
 * this member is there to stay: with a member of that version (`isBegun`), or while etcd itself is
 * on that way. Otherwise it would go up again at any moment. Others may have asked before: one
 * order counts for all. Rejects with what etcd has against it.
 */
export async function lowerStorage(
  own: EtcdEndpoint,
  { minor, isBegun }: { readonly minor: string; readonly isBegun: boolean },
  { clock, signal }: Waiting,
): Promise<void> {
  const bounds = { signal, timeoutMs: callTimeoutMs };
  const untilMs = clock.nowMs() + longestMs;
  for (;;) {
    await askForDowngrade('Enable', own, minor, bounds);
    // An older etcd, which does not tell the version of its data, has that of the cluster.
    const { cluster, storage = cluster } = await own.versions(bounds);
    const isThere = minorOf(cluster) === minor && minorOf(storage) === minor;
    if (isThere && (isBegun || (await isUnderWay(own, cluster, bounds)))) return;
    if (clock.nowMs() >= untilMs) {
      throw new EtcdFault('deadline', `etcd has not taken its data to ${minor} yet.`);
    }
    await pause(lookEveryMs, clock, signal);
  }
}

/** Asks for the way to an earlier minor version, or whether there is one, unless it is taken. */
export async function askForDowngrade(
  action: 'Validate' | 'Enable',
  etcd: EtcdEndpoint,
  minor: string,
  bounds: CallOptions,
): Promise<void> {
  const { cluster } = await etcd.versions(bounds);
  if (minorOf(cluster) === minor) return;
  await unless('already-exists', etcd.downgrade({ action, version: minor }, bounds));
}

/** Only to the question for the next way down does etcd say that it is on one already. */
async function isUnderWay(
  etcd: EtcdEndpoint,
  cluster: string,
  bounds: CallOptions,
): Promise<boolean> {
  const [major, minor] = minorOf(cluster).split('.').map(Number);
  const version = `${major}.${Number(minor) - 1}`;
  return etcd.downgrade({ action: 'Validate', version }, bounds).then(
    () => false,
    (problem) => {
      if (problem instanceof EtcdFault && problem.code === 'already-exists') return true;
      throw problem;
    },
  );
}

/**
 * Ends etcd's way to an earlier version, wherever it is: all members run that version, or another
 * one is ordered. Meanwhile etcd lets nobody join. A cluster with an older member stays as it is.
 */
export function endDowngrade(etcd: EtcdEndpoint, bounds: CallOptions): Promise<void> {
  const end = () => etcd.downgrade({ action: 'Cancel' }, bounds);
  // etcd 3.5 does so and never answers: the next time it says that there is nothing to end.
  const ended = end().catch((problem) => {
    if (problem instanceof EtcdFault && problem.code === 'deadline') return end();
    throw problem;
  });
  return unless('not-found', ended);
}

/**
 * Ends the way to an earlier version that a snapshot was taken on: etcd goes on with it after a
 * restore, and nobody has ordered it. One before 3.6 has no such way.
 */
export async function endRestoredDowngrade(etcd: EtcdEndpoint, bounds: CallOptions): Promise<void> {
  const { storage } = await etcd.versions(bounds);
  if (storage !== undefined) await endDowngrade(etcd, bounds);
}

async function unless(code: EtcdFault['code'], asked: Promise<void>): Promise<void> {
  await asked.catch((problem) => {
    if (!(problem instanceof EtcdFault) || problem.code !== code) throw problem;
  });
}
