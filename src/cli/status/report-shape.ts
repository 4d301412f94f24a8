import type { SnapshotReport, StatusReport } from '../../../machines/status-report.ts';
import type { Observed, Unknown } from '../../../machines/verdict.ts';
import { matchesShape, maybeNumber, maybeText, type Shape } from '../client/shape.ts';

const reason = { rule: maybeText, reason: 'text' } as const;

const log = {
  fields: { term: 'number', index: 'number', revision: maybeNumber, isOlder: 'boolean' },
} as const;

const snapshotReport: Shape<SnapshotReport> = {
  fields: {
    state: 'text',
    last: {
      maybe: { fields: { id: 'text', revision: 'number', storedBytes: 'number', ageMs: 'number' } },
    },
    failures: 'number',
    fault: maybeText,
    retention: {
      maybe: { fields: { kept: 'number', removed: 'number', refusal: maybeText, ageMs: 'number' } },
    },
    proof: {
      maybe: {
        fields: {
          snapshotId: 'text',
          outcome: 'text',
          sentence: 'text',
          provenAt: 'text',
          ageMs: 'number',
          rtoSeconds: maybeNumber,
        },
      },
    },
    proofFault: maybeText,
    verifyIntervalMs: maybeNumber,
    proofOverdue: 'boolean',
    storeUrl: maybeText,
  },
};

export const statusReport: Shape<StatusReport> = {
  fields: {
    node: {
      fields: {
        name: 'text',
        nodeId: 'text',
        state: 'text',
        path: maybeText,
        sinceMs: 'number',
        pid: 'number',
        version: 'text',
      },
    },
    decision: { maybe: { fields: reason } },
    waitingFor: {
      maybe: { fields: { rule: maybeText, sentence: 'text', command: maybeText } },
    },
    etcd: {
      fields: {
        state: 'text',
        version: maybeText,
        pid: maybeNumber,
        memberId: maybeText,
        clientUrl: 'text',
        log: { maybe: log },
        alarms: { maybe: { listOf: 'text' } },
        room: {
          maybe: { fields: { sizeBytes: 'number', inUseBytes: 'number', quotaBytes: 'number' } },
        },
      },
    },
    quorum: { fields: { state: 'text', sinceMs: maybeNumber, witnesses: { listOf: 'text' } } },
    cluster: {
      fields: {
        id: maybeText,
        lineage: maybeText,
        requiredSize: 'number',
        successor: { maybe: { fields: { clusterId: 'text', lineage: maybeText } } },
      },
    },
    leader: maybeText,
    members: {
      listOf: {
        fields: {
          id: 'text',
          name: 'text',
          peerUrl: 'text',
          clientUrl: maybeText,
          learner: 'boolean',
          leader: 'boolean',
          health: 'text',
          silentMs: maybeNumber,
          lagEntries: maybeNumber,
          revision: maybeNumber,
          dbSizeBytes: maybeNumber,
        },
      },
    },
    membersAgeMs: maybeNumber,
    peers: {
      listOf: {
        fields: {
          name: 'text',
          nodeId: 'text',
          liveness: 'text',
          status: 'text',
          data: 'text',
          peerUrl: 'text',
          clientUrl: 'text',
          clusterId: maybeText,
          log: { maybe: log },
        },
      },
    },
    snapshots: { maybe: snapshotReport },
    certificates: {
      listOf: {
        fields: { role: 'text', path: 'text', subject: 'text', notAfter: 'text', leftMs: 'number' },
      },
    },
    next: 'text',
    safeToStopOne: { fields: { safe: 'boolean', reason: 'text' } },
    warnings: { listOf: 'text' },
  },
};

/** Checks whether an answer is a status report. A newer e2d may send extra fields. */
export function isStatusReport(value: unknown): value is StatusReport {
  return matchesShape<StatusReport>(value, statusReport) && hasValidVerdicts(value);
}

const observedVerdict: Shape<Observed<string>> = {
  fields: { state: 'text', checkedAgoMs: 'number' },
};
const unknownVerdict: Shape<Unknown> = {
  fields: { state: 'text', sinceMs: 'number', cause: 'text', error: 'text' },
};

/** Earlier versions send no verdicts, and later ones may add subjects, states and causes. */
export function hasValidVerdicts({ verdicts }: Pick<StatusReport, 'verdicts'>): boolean {
  if (verdicts === undefined) return true;
  if (verdicts === null) return false;
  const { etcd, quorum, backup, certificates, data = null } = verdicts;
  const optional = [backup, certificates, data].filter((verdict) => verdict !== null);
  return [etcd, quorum, ...optional].every(isVerdict);
}

function isVerdict(value: unknown): boolean {
  if (matchesShape<Unknown>(value, unknownVerdict)) return value.state === 'unknown';
  return matchesShape<Observed<string>>(value, observedVerdict) && value.state !== 'unknown';
}
