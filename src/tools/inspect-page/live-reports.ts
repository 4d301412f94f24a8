import { setTimeout as sleep } from 'node:timers/promises';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import type { LiveErrorEvent, LiveEvent, PageReport } from './protocol.ts';

export type { PageReport };

/** Gets the daemon's report, with the steps after number `since` or else all retained steps. */
export type FetchReport = (options: {
  readonly since?: number;
  readonly signal: AbortSignal;
}) => Promise<PageReport>;

export interface LiveOptions {
  /** Fetches one report from the daemon. */
  readonly ask: FetchReport;
  /** The delay between two requests. */
  readonly pollMs: number;
  readonly signal: AbortSignal;
}

/**
 * Polls the daemon until the signal aborts. An error is yielded once. The next successful report
 * clears it, and includes all steps that the daemon still has.
 */
export async function* followReports({
  ask: fetchReport,
  pollMs,
  signal,
}: LiveOptions): AsyncGenerator<LiveEvent> {
  let previous: ReportFingerprint | null = null;
  let lastError = '';
  while (!signal.aborted) {
    try {
      const report = await fetchNextReport({ ask: fetchReport, signal }, previous);
      const current = fingerprintOf(report, previous);
      if (previous === null || current.seq !== previous.seq || current.rest !== previous.rest) {
        yield { kind: 'report', report };
      }
      previous = current;
      lastError = '';
    } catch (problem) {
      if (signal.aborted) return;
      const event = errorEventOf(problem);
      previous = null;
      if (event.message !== lastError) yield event;
      lastError = event.message;
    }
    await sleep(pollMs, undefined, { signal }).catch(() => undefined);
  }
}

/** The parts of the last report that are used to detect a change. */
interface ReportFingerprint {
  readonly pid: number;
  /** The number of the newest step, or 0 before the first. */
  readonly seq: number;
  /** The rest of the report as JSON, without steps and ages. */
  readonly rest: string;
}

function fingerprintOf(report: PageReport, before: ReportFingerprint | null): ReportFingerprint {
  const { recent, ...rest } = report;
  const { pid } = report.node;
  const previousSeq = before?.pid === pid ? before.seq : 0;
  const seq = Math.max(previousSeq, ...recent.map(({ lastSeq }) => lastSeq));
  return { pid, seq, rest: JSON.stringify(withoutAges(rest)) };
}

/** Gets the steps since the last report, or all steps if e2d restarted and renumbered them. */
async function fetchNextReport(
  { ask: fetchReport, signal }: Pick<LiveOptions, 'ask' | 'signal'>,
  previous: ReportFingerprint | null,
): Promise<PageReport> {
  if (previous === null) return fetchReport({ signal });
  const report = await fetchReport({ since: previous.seq, signal });
  return report.node.pid === previous.pid ? report : fetchReport({ signal });
}

function errorEventOf(problem: unknown): LiveErrorEvent {
  const remedy = problem instanceof E2dError ? (problem.remedy ?? null) : null;
  return { kind: 'trouble', message: textOf(problem), remedy };
}

const timeFields = new Set([
  'atMs',
  'askedAt',
  'sinceMs',
  'leftMs',
  'membersAgeMs',
  'checkedAgoMs',
]);

/** Removes the fields that change only with time, because the page updates those itself. */
function withoutAges(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutAges);
  if (typeof value !== 'object' || value === null) return value;
  const kept = Object.entries(value).filter(([key]) => !timeFields.has(key));
  return Object.fromEntries(kept.map(([key, inner]) => [key, withoutAges(inner)]));
}
