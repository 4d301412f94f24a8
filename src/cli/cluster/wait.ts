import { outsideHelm, runOn, words } from '../../../machines/advice/wording.ts';
import { blocker, type Finding } from '../../../machines/preflight/finding.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import { adviceText } from '../../../machines/remedy.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { CallOptions, EtcdEndpoint, LeaseId } from '../../adapters/etcd/client/endpoint.ts';
import { lockKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import { type Clock, systemClock } from '../../base/clock/clock.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import { parseHolder } from '../../cluster/membership/membership-lock.ts';
import { pauseUntilProgress } from '../client/await-progress.ts';
import type { ClusterCall } from './cluster-session.ts';

/** The result of one poll. */
export interface Progress {
  readonly isDone: boolean;
  /** Printed if it differs from the previous message. */
  readonly message?: string | undefined;
  /** The node's status. Without it, nothing in it can end the wait. */
  readonly report?: StatusReport | null;
  /** What the operation itself lacks, such as a running e2d. */
  readonly missing?: Finding | null;
  /** Set while the operation waits for a new machine. */
  readonly noSpare?: Finding | null;
}

interface ClusterWait {
  /** Throws if the request has failed or was replaced. */
  readonly readProgress: () => Promise<Progress>;
  /** The longest pause between two polls. */
  readonly intervalMs?: number;
  /** What to tell an operator who interrupts the wait. */
  readonly interrupted: { readonly message: string; readonly remedy: string };
}

/**
 * Shows the progress of a request until it is done. Throws `E2D_NEEDS_OPERATOR` if it is stuck
 * (S28), and `E2D_INTERRUPTED` if the command is stopped.
 */
export async function waitForCluster(
  { known: { everywhere, address }, bounds, invocation: { terminal } }: ClusterCall,
  { readProgress, intervalMs = 1_000, interrupted }: ClusterWait,
): Promise<void> {
  const operator = new OperatorWatch();
  const lock = new LockWatch(terminal.err);
  const pause = pauseUntilProgress(address, { longestMs: intervalMs, signal: bounds.signal });
  let lastMessage = '';
  for (;;) {
    const progress = await readProgress();
    const { message = lastMessage, report = null, missing = null, noSpare = null } = progress;
    if (message !== lastMessage) terminal.err(`${sanitize(message)}\n`);
    lastMessage = message;
    if (progress.isDone) return;
    operator.check(report, missing, noSpare);
    await lock.check(everywhere, bounds);
    await pause().catch(() => {
      const { remedy } = interrupted;
      throw new E2dError(interrupted.message, { code: 'E2D_INTERRUPTED', remedy });
    });
  }
}

/** A node can briefly report that it needs an operator, for example while peers restart. */
const debounceMs = 5_000;
/** A missing node may be rebooting or about to be started, and lost quorum may return. */
const graceMs = 60_000;
/** An autoscaler often needs several minutes to start a machine. */
const newMachineMs = 15 * 60_000;

/** S28: ends `--wait` with the reason when the request cannot continue without an operator. */
export class OperatorWatch {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #sinceByDelay = new Map<number, number>();

  constructor(clock: Pick<Clock, 'nowMs'> = systemClock) {
    this.#clock = clock;
  }

  /**
   * Call this at each poll. `missing` is what the operation itself lacks, such as a running e2d.
   * `noSpare` is set while it waits for a new machine. Throws `E2D_NEEDS_OPERATOR`.
   */
  check(
    report: StatusReport | null,
    missing: Finding | null,
    noSpare: Finding | null = null,
  ): void {
    const local = report && localBlocker(report);
    const hasQuorum = report?.quorum.state === 'held';
    const found =
      this.#persistedFor(hasQuorum ? (local ?? clusterBlocker(report)) : null, debounceMs) ??
      this.#persistedFor(local ?? missing, graceMs) ??
      this.#persistedFor(noSpare, newMachineMs);
    if (found === null) return;
    throw new E2dError(`The request cannot continue without an operator. ${found.cause}`, {
      code: 'E2D_NEEDS_OPERATOR',
      remedy: `${found.remedy}\nThe request stays active and continues automatically afterwards.`,
    });
  }

  #persistedFor(finding: Finding | null, forMs: number): Finding | null {
    const nowMs = this.#clock.nowMs();
    const sinceMs = this.#sinceByDelay.get(forMs) ?? nowMs;
    if (finding === null) this.#sinceByDelay.delete(forMs);
    else this.#sinceByDelay.set(forMs, sinceMs);
    return nowMs - sinceMs >= forMs ? finding : null;
  }
}

function localBlocker({
  node,
  waitingFor,
  needsOperator,
  peers,
  next,
}: StatusReport): Finding | null {
  // A node whose member was removed is on standby, and does not block the cluster.
  const isStandby = node.state.includes('deciding') && peers.some(runsWithQuorum);
  if (!needsOperator || isStandby) return null;
  const cause = `${node.name}: ${waitingFor?.sentence ?? next}`.replace(/\.?$/, '.');
  return blocker(cause, adviceText(waitingFor ?? {}) ?? 'Run "e2d status".');
}

function clusterBlocker({ pause, peers, members }: StatusReport): Finding | null {
  if (pause?.isEndless) {
    return blocker('The cluster is paused without a time limit.', 'Run "e2d cluster resume".');
  }
  const isUnhealthy = (name: string) =>
    members.some((member) => member.name === name && member.health === 'unhealthy');
  const stuck = peers.find((peer) => peer.needsOperator && isUnhealthy(peer.name));
  return stuck === undefined
    ? null
    : blocker(
        `etcd on ${stuck.name} is down.`,
        say`${runOn([stuck.name], 'status')} for the cause.`,
      );
}

/** Returns a finding if a member has no running e2d to restart or repair it. */
export function unmanagedMember(report: StatusReport | null, leaving?: string): Finding | null {
  if (report === null) return null;
  const live = report.peers.filter(({ liveness }) => liveness === 'alive');
  const names = report.members
    .filter(({ id, name }) => id !== report.etcd.memberId && name !== '' && name !== leaving)
    // Removing one member does not require e2d on the other members, if they are healthy.
    .filter(({ health }) => leaving === undefined || health !== 'healthy')
    .filter(({ name }) => !live.some((peer) => peer.name === name))
    .map(({ name }) => name);
  if (names.length === 0) return null;
  return blocker(
    `e2d does not run on ${names.join(', ')}, or is unreachable.`,
    say`${{ action: 'revive-supervisor' }}.${outsideHelm(words` If something else manages that etcd, ${{ action: 'run', args: ['adopt'], on: 'that node' }}.`)}`,
  );
}

/** An ordinary step releases the lock sooner, and is not worth a message. */
const reportAfterMs = 15_000;

/** Explains a `--wait` that is blocked by the membership lock, which outlives a dead holder. */
export class LockWatch {
  readonly #print: (text: string) => void;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #lock: { readonly leaseId: LeaseId; readonly sinceMs: number; isPrinted?: true } | null = null;

  constructor(print: (text: string) => void, clock: Pick<Clock, 'nowMs'> = systemClock) {
    this.#print = print;
    this.#clock = clock;
  }

  /** Call this at each poll. Prints one message for each long-held lock. Never rejects. */
  async check(members: readonly EtcdEndpoint[], bounds: CallOptions): Promise<void> {
    const read = members.map(async (etcd) => ({ etcd, lock: await etcd.get(lockKey, bounds) }));
    const found = await Promise.any(read).catch(() => null);
    // A key without a lease blocks nothing.
    if (found?.lock?.leaseId === undefined) return;
    const { leaseId, value } = found.lock;
    const nowMs = this.#clock.nowMs();
    if (this.#lock?.leaseId !== leaseId) this.#lock = { leaseId, sinceMs: nowMs };
    if (this.#lock.isPrinted || nowMs - this.#lock.sinceMs < reportAfterMs) return;
    const seconds = await found.etcd.timeToLive(leaseId, bounds).catch(() => null);
    if (seconds === null) return;
    this.#lock.isPrinted = true;
    const { node, change } = parseHolder(value);
    this.#print(
      `Waiting for the membership lock, which ${node} took for "${change}". It expires in ${seconds} s unless ${node} renews it.\n`,
    );
  }
}
