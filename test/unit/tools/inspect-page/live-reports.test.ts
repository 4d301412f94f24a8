import { expect, test } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import {
  type FetchReport,
  followReports,
  type PageReport,
} from '../../../../src/tools/inspect-page/live-reports.ts';
import type { LiveEvent } from '../../../../src/tools/inspect-page/protocol.ts';

/** A report with only the fields that `followReports` needs. */
function report(pid: number, seqs: readonly number[], overrides: object = {}): PageReport {
  const recent = seqs.map((seq) => ({ seq, lastSeq: seq }));
  return { node: { pid, sinceMs: Math.random() }, recent, ...overrides } as unknown as PageReport;
}

/**
 * Answers one request with each response. Returns the emitted events and the requested `since`
 * values.
 */
async function follow(...responses: readonly (PageReport | Error)[]) {
  const asked: (number | undefined)[] = [];
  const end = new AbortController();
  const remaining = [...responses];
  const ask: FetchReport = async ({ since }) => {
    asked.push(since);
    const response = remaining.shift();
    if (remaining.length === 0) end.abort();
    if (response === undefined || response instanceof Error) throw response ?? new Error('over');
    return response;
  };
  const received: LiveEvent[] = [];
  for await (const event of followReports({ ask, pollMs: 1, signal: end.signal }))
    received.push(event);
  return { asked, received };
}

test('emits changes, but not the mere passing of time', async () => {
  const next = report(1, [4]);
  const { asked, received } = await follow(
    report(1, [1, 2]),
    report(1, []),
    next,
    report(1, []),
    report(1, [], { leader: 'b' }),
    report(1, []),
  );
  expect(asked).toEqual([undefined, 2, 2, 4, 4, 4]);
  expect(received.map((event) => event.kind)).toEqual(['report', 'report', 'report', 'report']);
  expect(received[1]).toEqual({ kind: 'report', report: next });
});

test('requests the full history when the process has changed', async () => {
  const all = report(2, [1, 2, 3]);
  const { asked, received } = await follow(report(1, [50]), report(2, []), all, report(2, []));
  expect(asked).toEqual([undefined, 50, undefined, 3]);
  expect(received.at(-1)).toEqual({ kind: 'report', report: all });
});

test('reports an error once with its remedy, and then the recovery', async () => {
  const error = new E2dError('It is gone.', { code: 'E2D_NOT_RUNNING', remedy: 'Start it.' });
  const { asked, received } = await follow(
    report(1, [7]),
    error,
    error,
    report(1, [7]),
    report(1, []),
  );
  expect(asked).toEqual([undefined, 7, undefined, undefined, 7]);
  expect(received.map((event) => event.kind)).toEqual(['report', 'trouble', 'report']);
  expect(received[1]).toEqual({ kind: 'trouble', message: 'It is gone.', remedy: 'Start it.' });
});
