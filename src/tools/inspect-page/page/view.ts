// The data that the page shows for one node at one time, built from a report or from a log.

import type { InspectedDecision } from '../../../../machines/inspect-report.ts';
import type { Reason } from '../../../../machines/runtime/reason.ts';
import type { MemberReport, PeerReport, WaitReport } from '../../../../machines/status-report.ts';
import type { PageReport } from '../protocol.ts';
import type { StatesIn } from './state-path.ts';
import { isLogStep, type LogFacts, type LogStep, type Step } from './step.ts';
import type { Timeline } from './timeline.ts';

/** All times are wall-clock milliseconds. A list is `null` if its content is unknown. */
export interface View {
  readonly node: string;
  readonly atMs: number;
  /** The ids of the active states. */
  readonly ids: readonly string[];
  /** When each active state was entered, if known. */
  readonly since: Readonly<Record<string, number>>;
  /**
   * The lifecycle path by which the node started, such as a join or a restore. `null` if it has
   * none yet, and `undefined` if it was not recorded.
   */
  readonly path: string | null | undefined;
  readonly decision: DecisionView | null;
  /** `null` if the node waits for nothing, and `undefined` if this was not recorded. */
  readonly waiting: WaitReport | null | undefined;
  /** What happens next, as in `e2d status`. */
  readonly next: string | null;
  /** The cluster summary at the top of the page. Absent for a past step. */
  readonly glance?: GlanceView;
  readonly warnings: readonly string[];
  /** The last error of each chart that has failed, as a name and a message. */
  readonly errors: readonly (readonly [string, string])[];
  readonly timers: readonly TimerView[] | null;
  readonly actors: readonly ActorView[] | null;
  readonly members: readonly MemberView[] | null;
  readonly membersAt?: number | null;
  readonly peers: readonly PeerView[] | null;
  readonly leader: string | null;
  /** The time of the report that members and peers come from, if it is not current. */
  readonly asOf: number | null;
}

interface DecisionView extends Omit<InspectedDecision, 'kind'> {
  /** `null` if the decision was inferred from the reason of an effect in a log. */
  readonly kind: InspectedDecision['kind'] | null;
}

export interface GlanceView
  extends Omit<PageReport['glance'], 'health'>,
    Pick<PageReport, 'quorum'> {
  readonly health: PageReport['glance']['health'] | 'unknown';
  readonly verdicts: PageReport['verdicts'];
  /** Whether it is safe to stop one member. */
  readonly mayStop: PageReport['safeToStopOne'];
  /** The time of the last report. Present only while the node is unreachable. */
  readonly reportedAt?: number;
}

interface TimerView {
  readonly name: string;
  readonly state: string;
  readonly dueMs: number;
}

interface ActorView {
  readonly id: string;
  readonly src: string;
  readonly reason: Reason | null;
  readonly sinceMs: number | null;
}

type MemberView = Omit<MemberReport, 'clientUrl' | 'silentMs'>;

interface PeerView
  extends Pick<PeerReport, 'name' | 'liveness' | 'status' | 'peerUrl' | 'clusterId'> {
  readonly data: string;
}

/** The view of the newest report, which arrived `elapsedMs` ago. */
export function viewOfReport(
  report: PageReport,
  elapsedMs: number,
): View & { readonly glance: GlanceView } {
  return {
    node: report.node.name,
    atMs: Date.parse(report.askedAt) + elapsedMs,
    ids: report.active.map(({ id }) => id),
    since: Object.fromEntries(
      report.active.map(({ id, sinceMs }) => [id, Date.parse(report.askedAt) - sinceMs]),
    ),
    path: report.path,
    decision: report.decision,
    waiting: report.waitingFor,
    next: report.next,
    glance: {
      ...report.glance,
      mayStop: report.safeToStopOne,
      quorum: report.quorum,
      verdicts: report.verdicts,
    },
    warnings: report.warnings,
    errors: errorsIn(report),
    timers: report.timers.map((timer) => ({
      ...timer,
      dueMs: Date.parse(report.askedAt) + timer.leftMs,
    })),
    actors: report.actors.map((actor) => ({
      ...actor,
      sinceMs: Date.parse(report.askedAt) - actor.sinceMs,
    })),
    members: report.members,
    membersAt:
      typeof report.membersAgeMs === 'number'
        ? Date.parse(report.askedAt) - report.membersAgeMs
        : null,
    peers: report.peers,
    leader: report.leader,
    asOf: null,
  };
}

function errorsIn(report: PageReport | undefined): View['errors'] {
  return (report?.charts ?? []).flatMap(({ name, error }) =>
    error === null ? [] : [[name, error.message] as const],
  );
}

/** The view of an unreachable node: its last report, with the cluster's health as unknown. */
export function viewOfUnreachable(report: PageReport): View {
  const view = viewOfReport(report, 0);
  const reportedAt = Date.parse(report.askedAt);
  const verdict = 'unknown, because this node is unreachable';
  const backup = { ...view.glance.backup, verdict, level: 'wait' } as const;
  const glance = { ...view.glance, health: 'unknown', backup, reportedAt } as const;
  return { ...view, glance, asOf: reportedAt };
}

/** The view of a node after one of its steps. It contains only what was known at that time. */
export function viewOfStep(
  timeline: Timeline,
  statesIn: StatesIn,
  node: string,
  index: number,
): View | null {
  const step = timeline.stepOf(node, index);
  if (step === null) return null;
  const report = timeline.findBack(node, index, (one) => one.report);
  const ids = statesIn(step.to);
  const loggedPath = isLogStep(step) ? step.facts.path : null;
  const view: View = {
    node,
    atMs: step.wallMs,
    ids,
    since: entryTimesOf(timeline, node, index, ids, statesIn),
    path: report === null ? (loggedPath ?? undefined) : report.path,
    decision:
      timeline.findBack(node, index, (one) => one.decision) ??
      report?.decision ??
      timeline.findBack(node, index, latestReason),
    waiting: step.report?.waitingFor,
    next: step.report?.next ?? null,
    warnings: step.report?.warnings ?? [],
    errors: errorsIn(step.report),
    timers: null,
    actors: null,
    members: report?.members ?? null,
    peers: report?.peers ?? null,
    leader: report?.leader ?? null,
    asOf: report === null ? null : Date.parse(report.askedAt),
  };
  return isLogStep(step) ? { ...view, ...viewOfFacts(step) } : view;
}

/** A log has no reports, so these fields are derived from the facts that the node observed. */
function viewOfFacts({
  facts,
  timers,
  actors,
  wallMs,
  atMs,
}: LogStep): Pick<View, 'timers' | 'actors' | 'members' | 'peers' | 'asOf'> {
  const offset = wallMs - atMs;
  return {
    timers: timers.map((timer) => ({ ...timer, dueMs: offset + timer.atMs + timer.delayMs })),
    actors: actors.map((actor) => ({
      ...actor,
      sinceMs: actor.atMs === undefined ? null : offset + actor.atMs,
    })),
    members: membersIn(facts.observation),
    peers: facts.peers,
    asOf: null,
  };
}

function membersIn(observation: LogFacts['observation']): readonly MemberView[] | null {
  if (observation === null) return null;
  const { members = [], statuses = {} } = observation;
  const newest = Math.max(0, ...Object.values(statuses).map(({ raftIndex }) => raftIndex));
  return members.map(({ id, name, peerUrls = [], learner }) => {
    const status = statuses[id];
    return {
      id,
      name,
      peerUrl: peerUrls[0] ?? '',
      learner,
      leader: status !== undefined && status.leaderId === id,
      health: status === undefined ? 'unhealthy' : status.leaderId ? 'healthy' : 'leaderless',
      lagEntries: status === undefined ? null : Math.max(0, newest - status.raftAppliedIndex),
      revision: status?.revision ?? null,
      dbSizeBytes: status?.dbSizeBytes ?? null,
    };
  });
}

/** A log has no decisions, only the reasons of the effects that followed from them. */
function latestReason({ effects }: Step): DecisionView | null {
  const reason = effects.findLast((effect) => effect.reason)?.reason;
  return reason ? { kind: null, rule: reason.rule, reason: reason.sentence, facts: {} } : null;
}

/** Finds when each active state was last entered, as far as the known steps show it. */
function entryTimesOf(
  timeline: Timeline,
  node: string,
  index: number,
  ids: readonly string[],
  statesIn: StatesIn,
): View['since'] {
  const since: Record<string, number> = {};
  const unresolved = new Set(ids);
  for (let at = index; at >= 0 && unresolved.size > 0; at -= 1) {
    const step = timeline.steps[at];
    if (step?.node !== node || step.from === step.to) continue;
    const before = new Set(statesIn(step.from));
    for (const id of unresolved) {
      if (before.has(id)) continue;
      since[id] = step.wallMs;
      unresolved.delete(id);
    }
  }
  return since;
}
