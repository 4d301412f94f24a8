import { setTimeout as sleep } from 'node:timers/promises';
import { E2dError, textOf } from '../errors/e2d-error.ts';
import type { LiveEvent, PageReport, TroubleEvent } from './protocol.ts';

export type { PageReport };

/** Gets the daemon's report, with the steps after number `since` or else all retained steps. */
export type AskReport = (options: {
  readonly since?: number;
  readonly signal: AbortSignal;
}) => Promise<PageReport>;

export interface LiveOptions {
  readonly ask: AskReport;
  /** The delay between two requests. */
  readonly pollMs: number;
  readonly signal: AbortSignal;
}

/**
 * Polls the daemon until the signal aborts. An error is yielded once. The next successful report
 * clears it, and includes all steps that the daemon still has.
 */
export async function* followReports({
  ask,
  pollMs,
  signal,
}: LiveOptions): AsyncGenerator<LiveEvent> {
  let seen: Seen | null = null;
  let trouble = '';
  while (!signal.aborted) {
    try {
      const report = await askAgain({ ask, signal }, seen);
      const now = seenIn(report, seen);
      if (seen === null || now.seq !== seen.seq || now.rest !== seen.rest) {
        yield { kind: 'report', report };
      }
      seen = now;
      trouble = '';
    } catch (problem) {
      if (signal.aborted) return;
      const event = errorEventOf(problem);
      seen = null;
      if (event.message !== trouble) yield event;
      trouble = event.message;
    }
    await sleep(pollMs, undefined, { signal }).catch(() => undefined);
  }
}

/** The parts of the last report that are used to detect a change. */
interface Seen {
  readonly pid: number;
  /** The number of the newest step, or 0 before the first. */
  readonly seq: number;
  /** The rest of the report as JSON, without steps and ages. */
  readonly rest: string;
}

function seenIn(report: PageReport, before: Seen | null): Seen {
  const { recent, ...rest } = report;
  const { pid } = report.node;
  const known = before?.pid === pid ? before.seq : 0;
  const seq = Math.max(known, ...recent.map(({ lastSeq }) => lastSeq));
  return { pid, seq, rest: JSON.stringify(withoutAges(rest)) };
}

/** Gets the steps since the last report, or all steps if e2d restarted and renumbered them. */
async function askAgain(
  { ask, signal }: Pick<LiveOptions, 'ask' | 'signal'>,
  seen: Seen | null,
): Promise<PageReport> {
  if (seen === null) return ask({ signal });
  const report = await ask({ since: seen.seq, signal });
  return report.node.pid === seen.pid ? report : ask({ signal });
}

function errorEventOf(problem: unknown): TroubleEvent {
  const remedy = problem instanceof E2dError ? (problem.remedy ?? null) : null;
  return { kind: 'trouble', message: textOf(problem), remedy };
}

const ages = new Set(['atMs', 'askedAt', 'sinceMs', 'leftMs', 'membersAgeMs']);

/** Removes the fields that change only with time, because the page updates those itself. */
function withoutAges(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutAges);
  if (typeof value !== 'object' || value === null) return value;
  const kept = Object.entries(value).filter(([key]) => !ages.has(key));
  return Object.fromEntries(kept.map(([key, inner]) => [key, withoutAges(inner)]));
}
