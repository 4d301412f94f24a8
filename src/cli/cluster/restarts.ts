import { runThere } from '../../../machines/advice/wording.ts';
import type { EtcdSettings } from '../../../machines/desired-state.ts';
import type { ClusterRecord, Member } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { checkDamage } from '../../../machines/preflight/membership.ts';
import { marginDuringRestart } from '../../../machines/preflight/quorum-margin.ts';
import { leaderStatus, memberName, votersOf } from '../../../machines/quorum.ts';
import {
  lastRequestedSettings,
  nextSettings,
  settingsHash,
} from '../../../machines/rolling-restart/next-settings.ts';
import type { RestartReport } from '../../../machines/status-report.ts';
import { readClusterRequests } from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import { probeCluster } from '../../cluster/membership/transfer-leadership.ts';
import { countOf } from '../output/amounts.ts';
import type { ClusterCall, QuorumConnection } from './cluster-session.ts';
import { type Progress, unmanagedMember, waitForCluster } from './wait.ts';

/** Describes which members restart for the requested settings, in what order, and at what risk. */
export async function describeRestarts(
  record: ClusterRecord,
  { etcd, bounds, known: { endpoints, report } }: QuorumConnection,
): Promise<readonly string[]> {
  const { members, statuses } = await probeCluster({ own: etcd, endpoints, report }, bounds.signal);
  const next = nextSettings(record);
  const due = members.filter((member) => mustRestart(member, record));
  const leaderId = leaderStatus(statuses)?.memberId;
  const leaderRank = ({ id }: Member) => Number(id === leaderId);
  if (due.length === 0) return ['Members will restart one at a time.'];
  const names = due.toSorted((a, b) => leaderRank(a) - leaderRank(b)).map(memberName);
  const voters = votersOf(members);
  const margin = marginDuringRestart(due, { members, statuses });
  const impact =
    margin < 0
      ? 'the cluster has no quorum and cannot accept writes'
      : `the cluster tolerates ${margin > 0 ? margin : 'no'} further ` +
        `${margin > 1 ? 'failures' : 'failure'}`;
  const risk =
    voters.length === 1
      ? 'It is the only member, so the cluster will be briefly unavailable'
      : `During each restart, ${impact}`;
  const needsSeveralRounds = JSON.stringify(next) !== JSON.stringify(lastRequestedSettings(record));
  return [
    'etcd will restart on ' +
      `${joinWithAnd(names)}${names.length > 1 ? ', one at a time, leader last' : ''}. ${risk}.`,
    ...(needsSeveralRounds
      ? [
          record.wantedSettings?.via === undefined
            ? 'This takes two rounds, so that heartbeats never exceed the old timeouts of ' +
              'other members.'
            : 'This takes one round for each version.',
        ]
      : []),
  ];
}

function mustRestart({ id }: Pick<Member, 'id'>, record: ClusterRecord): boolean {
  const { settings = { flags: {} } } = record;
  return settingsHash(nextSettings(record), id) !== settingsHash(settings, id);
}

/** Returns settings that ask the `meant` members to restart, by storing the request's `number`. */
export function withRestarts(
  before: EtcdSettings,
  {
    meant,
    members,
    number,
  }: Readonly<{ meant: readonly Member[]; members: readonly Member[]; number: number }>,
): EtcdSettings {
  const restarts = members.flatMap((member) => {
    const latest = meant.includes(member) ? number : before.restarts?.[member.id];
    return latest === undefined ? [] : [[member.id, latest] as const];
  });
  return { ...before, restarts: Object.fromEntries(restarts) };
}

/** The request that `--wait` waits for. */
export interface AwaitedRequest {
  /** The request number. */
  readonly edition: number;
  /** The flags that the request changes. An empty value unsets a flag. */
  readonly flags?: EtcdSettings['flags'];
  readonly version?: string;
}

/**
 * Shows progress until every member runs with the requested settings, or until another request
 * changes one of the flags. The request continues even if this command exits.
 */
export function waitForRestarts(request: AwaitedRequest, call: ClusterCall): Promise<void> {
  let record: ClusterRecord | null = null;
  return waitForCluster(call, {
    async readProgress() {
      // No member answers while the leader changes. The last record still tells who must restart.
      record = (await readRecord(call)) ?? record;
      return readRestartProgress(request, record, call);
    },
    interrupted: {
      message: 'Stopped waiting. The restarts continue in the background.',
      remedy: 'Run "e2d cluster show" to see the progress.',
    },
  });
}

async function readRecord({ known, bounds }: QuorumConnection): Promise<ClusterRecord | null> {
  const reads = known.everywhere.map((etcd) => readClusterRequests(etcd, bounds));
  return (await Promise.any(reads).catch(() => null))?.record ?? null;
}

async function readRestartProgress(
  { edition, flags = {}, version }: AwaitedRequest,
  record: ClusterRecord | null,
  { known: { askAgain } }: QuorumConnection,
): Promise<Progress> {
  if (record !== null) {
    const current = lastRequestedSettings(record);
    refuseReplaced(flags, current.flags);
    if (version !== undefined && current.version !== version) {
      throw supersededError(
        `etcd ${current.version ?? 'at its previous version'}`,
        `etcd ${version}`,
      );
    }
    if (record.wantedSettings === undefined) return { isDone: true };
  }
  const report = await askAgain();
  const [damage = null] = checkDamage('restart', report?.snapshots?.health?.damagedMembers);
  const waiting = { isDone: false, report, missing: unmanagedMember(report) ?? damage };
  const { restarts } = report?.cluster ?? {};
  if (restarts === undefined || restarts.edition < edition) return waiting;
  if (restarts.refusedBy.length > 0) throw settingsRefusedError(restarts);
  // A member that the request does not concern also runs with the requested settings.
  const unaffected = report?.members.filter((one) => record && !mustRestart(one, record));
  const isAffected = (name: string) => !unaffected?.some((one) => one.name === name);
  const done = restarts.done.filter(isAffected);
  // Such a member may be slow to confirm the request. It is listed only if it alone remains.
  const left = restarts.left.some(isAffected) ? restarts.left.filter(isAffected) : restarts.left;
  const isPaused = (report?.pause ?? null) !== null;
  return { ...waiting, message: describeProgress({ ...restarts, done, left }, isPaused) };
}

function describeProgress(
  { done, left, obstacle }: RestartReport,
  isPaused: boolean,
): string | undefined {
  if (done.length + left.length === 0) return undefined;
  const blocker = isPaused ? 'paused until you run "e2d cluster resume"' : obstacle;
  return [
    `${done.length} of ${countOf(done.length + left.length, 'member')} updated`,
    ...(left.length === 0 ? [] : [`remaining: ${left.join(', ')}`]),
    ...(blocker === undefined ? [] : [blocker]),
  ].join('; ');
}

function refuseReplaced(flags: EtcdSettings['flags'], current: EtcdSettings['flags']): void {
  const replaced = Object.keys(flags).filter((flag) => (current[flag] ?? '') !== flags[flag]);
  if (replaced.length === 0) return;
  const describeReplaced = (some: EtcdSettings['flags']) =>
    describeEtcdFlags(Object.fromEntries(replaced.map((flag) => [flag, some[flag] ?? ''])));
  throw supersededError(
    `etcd with ${describeReplaced(current)}`,
    `etcd with ${describeReplaced(flags)}`,
  );
}

function supersededError(current: string, requested: string): E2dError {
  return new E2dError(
    `Another request replaced yours: it asks for ${current} instead of ${requested}.`,
    {
      code: 'E2D_SUPERSEDED',
      remedy: 'Run "e2d cluster history" to see who made it.',
    },
  );
}

export function describeEtcdFlags(flags: EtcdSettings['flags']): string {
  return Object.entries(flags)
    .map(([flag, value]) => (value === '' ? `${flag} unset` : `${flag}=${value}`))
    .join(', ');
}

/** An earlier e2d reports only the names of the members that fell back. */
function settingsRefusedError({ refusedBy, fallbacks, advice }: RestartReport): E2dError {
  const cause = fallbacks?.join(' ') ?? say`${runThere(refusedBy, 'status')} for the cause.`;
  return new E2dError(
    sanitize(`etcd failed to start with these settings on ${joinWithAnd(refusedBy)}. ${cause}`),
    { code: 'E2D_SETTINGS_REFUSED', remedy: advice ?? 'Change them with "e2d cluster set".' },
  );
}
