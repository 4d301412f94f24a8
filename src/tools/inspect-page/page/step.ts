// One step of a node's statechart, read from a live report or from a recorded event log.

import type { MembersObservation, Peer } from '../../../../machines/facts.ts';
import type { InspectedStep } from '../../../../machines/inspect-report.ts';
import type { Reason } from '../../../../machines/runtime/reason.ts';
import type { PageReport } from '../protocol.ts';

export interface Step extends Omit<InspectedStep, 'lastSeq' | 'lastAtMs' | 'times'> {
  /** Mutable, because a log may reveal the node's name only after its first steps. */
  node: string;
  /** Identifies one run of e2d. Sequence numbers start again in each run. */
  readonly run: string;
  readonly wallMs: number;
  /** How often the step occurred. It grows when the same event repeats without any effect. */
  times: number;
  /** Set on the last step of a run whose log ends without a stop, if the node ran again later. */
  isKilledAfter?: boolean;
  /** The last live report in which this was the newest step. */
  report?: PageReport;
}

/** A step from an event log, with what the node knew and was running after it. */
export interface LogStep extends Step {
  readonly facts: LogFacts;
  readonly timers: readonly LogTimer[];
  readonly actors: readonly LogActor[];
}

export interface LogFacts {
  readonly peers: readonly Peer[];
  readonly observation: Partial<MembersObservation> | null;
  readonly path: string | null;
}

export interface LogTimer {
  readonly id: string;
  readonly name: string;
  readonly state: string;
  readonly atMs: number;
  readonly delayMs: number;
}

export interface LogActor {
  readonly id: string;
  readonly src: string;
  readonly reason: Reason | null;
  /** Absent if the actor started before the log segment did. */
  readonly atMs?: number;
}

export function isLogStep(step: Step): step is LogStep {
  return 'facts' in step;
}
