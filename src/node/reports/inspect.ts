import { observerDescriptions } from '../../../machines/effects.ts';
import type {
  InspectedActor,
  InspectReport,
  RecordingReport,
} from '../../../machines/inspect-report.ts';
import { releasedId } from '../../../machines/renamed-states.ts';
import { actorEndOf } from '../../../machines/runtime/actor-end.ts';
import { ownReasonOf, type Reason } from '../../../machines/runtime/reason.ts';
import { type NodeSnapshot, ownerOf, timerState } from '../../../machines/runtime/snapshot.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { Clock } from '../../base/clock/clock.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import { ownChartHash } from '../chart-hash.ts';
import type { PendingTimer } from '../driver/driver.ts';
import { currentDecisionOf } from './current-decision.ts';
import { InspectCharts } from './inspect-charts.ts';
import { InspectSteps, type StepBounds } from './inspect-steps.ts';
import { StateSince } from './state-since.ts';

/** The inputs of a report besides the steps. */
export interface InspectInputs {
  readonly status: StatusReport;
  /** The chart's pending timers, from the driver. */
  readonly timers: readonly PendingTimer[];
  readonly recording: RecordingReport;
  readonly restoreProgress?: string | null;
  /** `recent` begins after this step number. If absent, it has all retained steps. */
  readonly since?: number | undefined;
}

interface RunningActor {
  readonly src: string;
  readonly atMs: number;
  readonly reason: Reason | null;
}

const defaultBounds: StepBounds = { steps: 500, quiet: 100 };

/**
 * A view of the running charts, built from the driver's steps. It must receive all of them, in
 * order.
 */
export class Inspection {
  readonly #clock: Clock;
  readonly #since: StateSince;
  readonly #steps: InspectSteps;
  readonly #charts = new InspectCharts();
  readonly #actors = new Map<string, RunningActor>();
  #snapshot: NodeSnapshot | null = null;

  constructor(clock: Clock, bounds: StepBounds = defaultBounds) {
    this.#clock = clock;
    this.#since = new StateSince(() => clock.nowMs());
    this.#steps = new InspectSteps(bounds);
  }

  /** When the chart entered its current states. The status report needs this too. */
  get since(): StateSince {
    return this.#since;
  }

  note(entry: DriverEntry): void {
    this.#snapshot = entry.snapshot;
    this.#since.note(entry);
    this.#charts.note(entry);
    this.#steps.note(entry);
    this.#noteActors(entry);
  }

  /** @throws Error before the first step. */
  report({ status, timers, recording, restoreProgress, since = 0 }: InspectInputs): InspectReport {
    const snapshot = this.#snapshot;
    if (snapshot === null) throw new Error('the node has not started yet');
    const nowMs = this.#clock.nowMs();
    return {
      node: status.node,
      chart: { name: 'node', definitionHash: ownChartHash() },
      atMs: nowMs,
      askedAt: this.#clock.wallTime().toISOString(),
      state: snapshot.value,
      charts: this.#charts.charts(snapshot, nowMs),
      active: this.#charts.activeStates(nowMs),
      path: status.node.path,
      decision: currentDecisionOf(snapshot),
      waitingFor: status.waitingFor,
      timers: timers.map(({ id, leftMs }) => ({
        id,
        name: id,
        state: releasedId(timerState(snapshot, id) ?? ''),
        leftMs,
      })),
      actors: this.#runningActors(snapshot, nowMs),
      recent: this.#steps.after(since),
      ...(status.verdicts && { verdicts: status.verdicts }),
      ...(status.backupOnly && { backupOnly: status.backupOnly }),
      etcd: status.etcd,
      quorum: status.quorum,
      cluster: status.cluster,
      ...(status.pause === undefined ? {} : { pause: status.pause }),
      leader: status.leader,
      members: status.members,
      membersAgeMs: status.membersAgeMs,
      peers: status.peers,
      snapshots: status.snapshots,
      next: status.next,
      safeToStopOne: status.safeToStopOne,
      recording,
      ...(restoreProgress && { restoreProgress }),
      warnings: status.warnings,
    };
  }

  #noteActors({ event, effects, atMs, snapshot }: DriverEntry): void {
    const ended = actorEndOf(event.type)?.id;
    if (ended !== undefined) this.#actors.delete(ended);
    for (const effect of effects) {
      if (effect.kind === 'stop') this.#actors.delete(effect.id);
      if (effect.kind !== 'start') continue;
      this.#actors.set(effect.id, { src: effect.src, atMs, reason: ownReasonOf(effect) });
    }
    if (snapshot.status !== 'active') this.#actors.clear();
  }

  #runningActors(snapshot: NodeSnapshot, nowMs: number): readonly InspectedActor[] {
    return [...this.#actors].map(([id, { src, atMs, reason }]) => ({
      id,
      src,
      kind: src in observerDescriptions ? 'observer' : 'effect',
      chart: ownerOf(snapshot, id) ?? 'node',
      sinceMs: Math.max(0, nowMs - atMs),
      reason,
    }));
  }
}
