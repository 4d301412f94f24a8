import type { InspectedChart, InspectReport } from '../../../machines/inspect-report.ts';
import { rules } from '../../../machines/rules.ts';
import { matchesShape, maybeText, type Shape } from '../client/shape.ts';
import { hasValidVerdicts, statusReport } from '../status/report-shape.ts';

const { fields } = statusReport;
const reason = { maybe: { fields: { rule: 'text', sentence: 'text' } } } as const;
const decision = {
  maybe: {
    fields: { kind: 'text', rule: 'text', reason: 'text', facts: { mapOf: 'scalar' } },
  },
} as const;

const inspectReport: Shape<InspectReport> = {
  fields: {
    node: fields.node,
    chart: { fields: { name: 'text', definitionHash: 'text' } },
    atMs: 'number',
    askedAt: 'text',
    state: 'state',
    active: { listOf: { fields: { id: 'text', description: 'text', sinceMs: 'number' } } },
    path: maybeText,
    decision,
    waitingFor: fields.waitingFor,
    timers: { listOf: { fields: { id: 'text', name: 'text', state: 'text', leftMs: 'number' } } },
    actors: {
      listOf: { fields: { id: 'text', src: 'text', kind: 'text', sinceMs: 'number', reason } },
    },
    recent: {
      listOf: {
        fields: {
          seq: 'number',
          atMs: 'number',
          lastSeq: 'number',
          lastAtMs: 'number',
          times: 'number',
          event: 'text',
          summary: 'text',
          from: 'text',
          to: 'text',
          effects: { listOf: { fields: { id: 'text', reason } } },
          decision,
        },
      },
    },
    etcd: fields.etcd,
    quorum: fields.quorum,
    cluster: fields.cluster,
    leader: fields.leader,
    members: fields.members,
    peers: fields.peers,
    snapshots: fields.snapshots,
    next: fields.next,
    safeToStopOne: fields.safeToStopOne,
    recording: { fields: { state: 'text', file: maybeText, problem: maybeText } },
    warnings: fields.warnings,
  },
};

const inspectedCharts: Shape<readonly InspectedChart[]> = {
  listOf: {
    fields: {
      name: 'text',
      parent: maybeText,
      running: 'boolean',
      state: 'state',
      error: { maybe: { fields: { code: 'text', message: 'text', ageMs: 'number' } } },
    },
  },
};

/** Checks whether an answer is an inspect report. A newer e2d may send extra fields. */
export function isInspectReport(value: unknown): value is InspectReport {
  return (
    matchesShape<InspectReport>(value, inspectReport) &&
    hasKnownRules(value) &&
    hasValidVerdicts(value) &&
    hasValidCharts(value)
  );
}

function hasValidCharts({ charts }: InspectReport): boolean {
  return charts === undefined || matchesShape<readonly InspectedChart[]>(charts, inspectedCharts);
}

/** This version has no text for a rule that only another version knows. */
function hasKnownRules({ decision: lastDecision }: InspectReport): boolean {
  return lastDecision === null || Object.hasOwn(rules, lastDecision.rule);
}
