import type { NodeContext } from '../../../machines/context.ts';
import { loadingMs, receivingMs, roundDatabaseBytes } from '../../../machines/database-time.ts';
import { isAdmittedLearner, ownStatus } from '../../../machines/local-member/status.ts';
import { quorumOf } from '../../../machines/quorum.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import { formatWholeSeconds } from '../../cluster/backup/reports/snapshot-status.ts';
import type { LogEvent } from '../../cluster/shared/log-events.ts';
import { quorumFinding } from './verdicts.ts';

interface BusyEtcd {
  /** Continues "etcd is". */
  readonly activity: string;
  /** After this time, the size of the database no longer explains the silence. */
  readonly limitMs: number;
}

const progressEveryMs = 15_000;

/**
 * Returns a function that gives the progress to log in place of a loss of quorum, or null if etcd
 * is not busy. After the work, etcd gets `graceMs` to elect a leader and to catch up.
 */
export function busyEvents(graceMs: number) {
  let [progressDueMs, excusedUntilMs] = [0, 0];
  return (
    snapshot: NodeSnapshot,
    { atMs, waitedMs }: { readonly atMs: number; readonly waitedMs: number },
  ): readonly LogEvent[] | null => {
    const busy = busyEtcd(snapshot);
    if (busy === null || waitedMs >= graceMs + busy.limitMs)
      return atMs < excusedUntilMs ? [] : null;
    excusedUntilMs = atMs + graceMs;
    if (atMs < progressDueMs) return [];
    progressDueMs = atMs + progressEveryMs;
    const [{ name }, waited] = [snapshot.context.identity, formatWholeSeconds(waitedMs)];
    const sentence = `etcd on ${name} is ${busy.activity}. Waited ${waited} so far`;
    return [{ level: 'info', news: 'etcd.busy', sentence }];
  };
}

/** Returns the work on a large database that explains why etcd does not answer, or null. */
export function busyEtcd(snapshot: NodeSnapshot): BusyEtcd | null {
  const { context } = snapshot;
  const { probe, observation, hasServed, failedStarts, identity } = context;
  const sizes = Object.values(observation?.statuses ?? {}).map(({ dbSizeBytes }) => dbSizeBytes);
  const bytes = probe?.databaseBytes ?? roundDatabaseBytes(Math.max(0, ...sizes));
  const finding = quorumFinding(snapshot);
  if (bytes === 0 || (typeof finding !== 'string' && finding.cause === 'tls')) return null;
  const size = `about ${bytes / 1e9} GB`;
  if (probe?.isComparing && probe.alarms.length === 0 && finding !== 'lost') {
    const activity = `answering slowly while e2d compares the members' data (${size} each)`;
    return { activity, limitMs: identity.requiredSize * loadingMs(bytes) };
  }
  if (hasServed || failedStarts > 0 || ownStatus(context) !== null) return null;
  if (finding === 'lost' && !majorityIsRestoring(context)) return null;
  return isAdmittedLearner(context)
    ? { activity: `receiving and loading the database (${size})`, limitMs: receivingMs(bytes) }
    : { activity: `starting, and has ${size} to load`, limitMs: loadingMs(bytes) };
}

/** Slower nodes of a restore have no data yet, but are about to. */
function majorityIsRestoring({ identity: { plan, requiredSize }, peers }: NodeContext): boolean {
  if (plan === null) return false;
  const inPlan = peers.filter(
    (peer) => peer.liveness === 'alive' && peer.plan?.id === plan.plan.id,
  );
  return 1 + inPlan.length >= quorumOf(requiredSize);
}
