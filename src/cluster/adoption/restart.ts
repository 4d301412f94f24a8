import { refusePaused } from '../../../machines/membership/refuse-paused.ts';
import { refuseSecondUnavailable } from '../../../machines/membership/refuse-restart.ts';
import { memberName, quorumMargin, votersOf } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { missingFilesCheck } from '../../adapters/etcd/data-dir/missing-files.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { acquireLock, type MembershipLock, releaseLock } from '../membership/membership-lock.ts';
import type { ClusterObservation } from '../membership/transfer-leadership.ts';
import { restartLockTtlSeconds, restartLockUnavailable } from '../rolling-restart/restart-lock.ts';
import { refused } from './errors.ts';

/** What adoption and release need from the process that runs them. */
export interface HandOverHost {
  readonly signal: AbortSignal;
  /** Returns the status of the e2d that uses this state directory, or null if none answers. */
  readonly readStatus: (stateDir: string) => Promise<StatusReport | null>;
  /**
   * Runs work during which etcd is down. Ctrl-C or a hang-up must not leave etcd stopped, so they
   * only abort the `waiting` signal. Use it to wait for things that finish without this command.
   */
  readonly uninterrupted: (work: (waiting: AbortSignal) => Promise<void>) => Promise<void>;
}

/** A signal that never aborts, for steps that must finish and have their own timeouts. */
export const neverAborts = new AbortController().signal;

/**
 * S14: throws `E2D_ADOPT_REFUSED` if another member is down, or if stopping this one would lose
 * quorum. A single-member cluster is allowed.
 */
export function refuseWithoutMargin(name: string, seen: ClusterObservation): void {
  const { clusterId, members, statuses } = seen;
  const voters = votersOf(members).length;
  const refusal = refuseSecondUnavailable({
    clusterId,
    members,
    statuses,
    peers: [],
    raft: null,
    isLocked: true,
    requiredSize: members.length,
    removedLastHour: [],
    unfinishedAdditions: [],
  });
  if (refusal !== null) {
    throw refused(`${refusal.sentence} (${refusal.rule})`, remedyFor(seen));
  }
  if (voters === 1 || quorumMargin(voters, voters) > 0) return;
  throw refused(
    `its cluster has ${voters} voters, and would lose quorum while ${name} restarts (S14)`,
    'Add a third member first: run "etcdctl member add" with --learner.',
  );
}

/** S27: throws `E2D_ADOPT_REFUSED` if the running etcd has the last copy of its database open. */
export async function refuseWithoutDatabase(dataDir: string): Promise<void> {
  if (!(await missingFilesCheck(dataDir)())) return;
  throw refused(
    `its database in ${dataDir} is missing, so it could not start again (S27)`,
    'Do not stop it. Run "etcdctl defrag" against this member, which writes the file again.',
  );
}

/** A member that does not answer may be running, at an address that only its machine can use. */
function remedyFor({ members, faults }: ClusterObservation): string {
  const learner = members.find((member) => member.learner);
  if (learner !== undefined) {
    return `Run "etcdctl member promote ${learner.id}" or "etcdctl member remove ${learner.id}".`;
  }
  const member = members.find(({ id }) => faults[id] !== undefined);
  if (member === undefined) return 'Run this command again when all members are healthy.';
  const name = memberName(member);
  return (
    `${name} did not answer: ${faults[member.id]?.message.replace(/\.$/, '')}. If it is down, ` +
    'start it. Otherwise restart it with an address that this machine can reach in both ' +
    '--listen-client-urls and --advertise-client-urls. With TLS, its --cert-file must name that ' +
    'address.'
  );
}

/** A member whose etcd is about to be stopped for a while. */
interface RestartingMember {
  /** The connection to that member's etcd. */
  readonly own: EtcdEndpoint;
  readonly name: string;
  /** Probes its cluster again. */
  readonly probe: () => Promise<ClusterObservation>;
}

/** The cluster-wide restart lock (S14). */
interface RestartLock {
  /** Releases the lock through this endpoint. If that fails, the lock expires later. */
  readonly release: (etcd: EtcdEndpoint) => Promise<void>;
}

/** Acquires the restart lock if no other member is down. Throws `E2D_ADOPT_REFUSED`. */
export async function acquireRestartLock(
  { own, name, probe }: RestartingMember,
  signal: AbortSignal,
): Promise<RestartLock> {
  const lock = await takeLock(own, name, signal);
  const release = async (etcd: EtcdEndpoint) => {
    if (lock !== null) await releaseLock(etcd, lock).catch(() => undefined);
  };
  try {
    if (lock !== null) refuseUnusableLock(lock);
    // The member of the previous lock holder may not be back yet.
    refuseWithoutMargin(name, await probe());
  } catch (problem) {
    await release(own);
    throw problem;
  }
  return { release };
}

/** S14: a lock without a lease does not block other restarts, and a pause forbids all restarts. */
function refuseUnusableLock(lock: MembershipLock): void {
  const refusal = lock.leaseId === null ? restartLockUnavailable : refusePaused(lock);
  if (refusal === null) return;
  const { sentence, rule, command } = refusal;
  const remedy =
    command === undefined
      ? 'Free space in etcd first: run "etcdctl compact", "etcdctl defrag" and ' +
        '"etcdctl alarm disarm".'
      : `Run "${command}", then run this command again.`;
  throw refused(`${sentence} (${rule})`, remedy);
}

/**
 * Waits for the lock, long enough for the lease of a killed holder to expire. Returns null if this
 * node already holds it.
 */
async function takeLock(
  localEtcd: EtcdEndpoint,
  name: string,
  signal: AbortSignal,
): Promise<MembershipLock | null> {
  const bounds = { signal, timeoutMs: 5_000, ttlSeconds: restartLockTtlSeconds };
  const untilMs = systemClock.nowMs() + (restartLockTtlSeconds + 15) * 1_000;
  for (;;) {
    const attempt = await acquireLock(localEtcd, { node: name, change: 'restart' }, bounds);
    if (attempt.kind === 'held') return attempt.lock;
    const { node, change } = attempt.holder;
    if (node === name) return null;
    if (systemClock.nowMs() > untilMs) {
      throw refused(
        `${node} holds the restart lock (${change}; S14)`,
        'Run this command again later.',
      );
    }
    await pause(1_000, systemClock, signal);
  }
}
