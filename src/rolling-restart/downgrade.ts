import { minorOf } from '../../machines/versions/fit.ts';
import type { Timers } from '../clock/clock.ts';
import { pause } from '../clock/pause.ts';
import type { CallOptions, EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { EtcdFault } from '../etcd/client/etcd-fault.ts';

const callTimeoutMs = 2_000;
const lookEveryMs = 250;
/** etcd checks the cluster version, and then the storage version, every four seconds. */
const longestMs = 45_000;

interface Waiting {
  readonly clock: Timers;
  readonly signal: AbortSignal;
}

/**
 * Makes etcd downgrade its storage to an earlier minor version such as `3.5`. Resolves once this
 * member's storage is downgraded and will stay so: either a member already runs that version
 * (`isBegun`), or etcd's downgrade is still in progress. Otherwise etcd could upgrade it again at
 * any time. A request from another node counts too. Rejects with etcd's error.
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
    // An older etcd does not report its storage version, which is then the cluster version.
    const { cluster, storage = cluster } = await own.versions(bounds);
    const isThere = minorOf(cluster) === minor && minorOf(storage) === minor;
    if (isThere && (isBegun || (await isUnderWay(own, cluster, bounds)))) return;
    if (clock.nowMs() >= untilMs) {
      throw new EtcdFault('deadline', `etcd has not downgraded its data to ${minor} yet.`);
    }
    await pause(lookEveryMs, clock, signal);
  }
}

/**
 * Validates or enables a downgrade to a minor version, unless it is already in progress or done.
 */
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

/** etcd reveals a running downgrade only in its response to validating the next lower version. */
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
 * Cancels etcd's downgrade at any stage, once all members run the target version or another one is
 * requested. etcd rejects new members during a downgrade. A cluster that has an older member keeps
 * its version.
 */
export function endDowngrade(etcd: EtcdEndpoint, bounds: CallOptions): Promise<void> {
  const end = () => etcd.downgrade({ action: 'Cancel' }, bounds);
  // etcd 3.5 cancels but never responds. A second call then reports that there is nothing to
  // cancel.
  const ended = end().catch((problem) => {
    if (problem instanceof EtcdFault && problem.code === 'deadline') return end();
    throw problem;
  });
  return unless('not-found', ended);
}

/**
 * Cancels a downgrade that was in progress when the snapshot was taken. etcd would resume it after
 * a restore, although it is no longer requested. This applies only to etcd 3.6 and later.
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
