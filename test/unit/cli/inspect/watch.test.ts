import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import type { InspectReport } from '../../../../machines/inspect-report.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { watchNode } from '../../../../src/cli/inspect/watch.ts';
import { suspectingRun } from '../../../support/inspect-example.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const enter = '\u001b[?1049h';
const leave = '\u001b[?1049l';
const report = suspectingRun().report();

/** Runs a live view on the responses that the test supplies, and records the terminal output. */
function startWatch(respond: () => InspectReport, size = { columns: 60, rows: 8 }) {
  const controller = new AbortController();
  let written = '';
  const output = {
    ...size,
    write: (text: string) => {
      written += text;
    },
  };
  let nowMs = 0;
  const finished = watchNode({
    first: report,
    ask: async () => respond(),
    render: ({ atMs }) => [`at ${atMs}`],
    output,
    colour: false,
    nowMs: () => {
      nowMs += 1_000;
      return nowMs;
    },
    signal: controller.signal,
  });
  return {
    end: () => controller.abort(),
    output,
    finished,
    raw: () => written,
    text: () => stripVTControlCharacters(written),
    shows: (what: RegExp) =>
      waitUntil(() => what.test(stripVTControlCharacters(written)), {
        what: `the terminal shows ${what}`,
        withinMs: 10_000,
      }),
  };
}

describe('a live view', () => {
  test('draws each response, and restores the terminal on exit', async () => {
    let atMs = 1;
    const view = startWatch(() => {
      atMs += 1;
      return { ...report, atMs };
    });
    await view.shows(/at 3/);
    expect(view.text()).toContain('Live. Press q or Ctrl-C to quit.');
    expect(view.raw()).toContain(enter);
    expect(view.raw()).not.toContain(leave);
    view.end();
    await view.finished;
    expect(view.raw().endsWith(leave)).toBe(true);
  });

  test('continues while the daemon is unreachable, and shows for how long', async () => {
    let isUnreachable = true;
    const view = startWatch(() => {
      if (isUnreachable) throw new E2dError('Gone.', { code: 'E2D_NOT_RUNNING' });
      return { ...report, atMs: 7 };
    });
    await view.shows(/No response for \d+s \(Gone\.\)/);
    isUnreachable = false;
    await view.shows(/at 7/);
    view.end();
    await view.finished;
  });

  test('exits on a permanent error, and restores the terminal', async () => {
    const denied = new E2dError('Not you.', { code: 'E2D_CONTROL_DENIED' });
    const view = startWatch(() => {
      throw denied;
    });
    await expect(view.finished).rejects.toBe(denied);
    expect(view.raw().endsWith(leave)).toBe(true);
  });

  test('uses 80 columns and 24 rows if the terminal reports no size', async () => {
    const view = startWatch(() => report, { columns: 0, rows: 0 });
    await view.shows(/at \d+/);
    expect(view.text()).toContain('Live. Press q or Ctrl-C to quit.');
    view.end();
    await view.finished;
  });

  test('truncates output that does not fit, and says so', async () => {
    const view = startWatch(() => report, { columns: 40, rows: 2 });
    await view.shows(/Live/);
    expect(view.text()).toContain('… 2 more lines: terminal too short');
    expect(view.text()).not.toContain('at ');
    view.output.rows = 9;
    await view.shows(new RegExp(`at ${report.atMs}`));
    view.end();
    await view.finished;
  });
});
