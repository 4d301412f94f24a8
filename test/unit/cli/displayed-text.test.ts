import { PassThrough } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { sanitize } from '../../../src/base/errors/sanitize.ts';
import { formatLogLine } from '../../../src/base/log/format-log-line.ts';
import { renderInspect } from '../../../src/cli/inspect/render.ts';
import { table } from '../../../src/cli/output/table.ts';
import { processTerminal } from '../../../src/cli/output/terminal.ts';
import { renderRebuild } from '../../../src/cli/restore/preview.ts';
import { linesOf } from '../../../src/cli/snapshot/render.ts';
import { renderHealth, renderProgress, renderStatus } from '../../../src/cli/status/render.ts';
import { metricsText } from '../../../src/node/reports/metrics-text.ts';
import { highlightSvg } from '../../../src/tools/visualize/highlight.ts';
import { awkwardCases, controlCharacter } from '../../support/awkward-text.ts';
import { needsOperatorRun } from '../../support/inspect-example.ts';
import { entry } from './restore-example.ts';
import { degraded } from './status-example.ts';

const reportWith = (text: string) => ({
  ...degraded,
  node: { ...degraded.node, name: text },
  leader: text,
  members: degraded.members.map((member) => ({ ...member, name: text })),
  waitingFor: { rule: 'S14', sentence: `paused (${text})`, command: null } as const,
  warnings: [text],
});

const asking = needsOperatorRun().report(undefined, []);
const scrolling = { columns: 40, colour: false, scrolls: true } as const;

describe.each(awkwardCases)('text with %s', (_, text) => {
  test.each<[string, (text: string) => string]>([
    ['the status', (one) => renderStatus(reportWith(one), { colour: false })],
    ['a health check', (one) => renderHealth(reportWith(one), { colour: false })],
    ['the progress of a wait', (one) => renderProgress(reportWith(one))],
    ['a table', (one) => table(['KEY', 'VALUE'], [[one, one]]).join('\n')],
    ['a snapshot or a restore plan', (one) => linesOf([['members', one]])],
    [
      'the plan of a rebuild',
      (one) => renderRebuild({ report: reportWith(one), position: null, entry, nowMs: 0 }),
    ],
    [
      'a command in "e2d inspect"',
      (one) => {
        const waitingFor = { rule: null, sentence: 'a', command: `e2d node return ${one}` };
        return renderInspect({ ...asking, waitingFor }, scrolling).join('\n');
      },
    ],
  ])('stays on its line in %s', (_, render) => {
    const shown = render(text);
    expect(shown).toContain(sanitize(text));
    expect(shown).not.toMatch(controlCharacter);
    expect(shown.split('\n')).toHaveLength(render('n1').split('\n').length);
  });

  test('cannot control the terminal from any command, and reaches a pipe unchanged', () => {
    const written = (isTTY: boolean) => {
      const stream = () => Object.assign(new PassThrough(), { isTTY });
      const streams = { stdout: stream(), stderr: stream() };
      const terminal = processTerminal(streams);
      terminal.out(text);
      terminal.err(text);
      return [String(streams.stdout.read()), String(streams.stderr.read())];
    };
    const [piped, pipedError] = written(false);
    expect(piped).toBe(text);
    const shown = [...written(true), pipedError].join().replaceAll('\r\n', '\n');
    expect(shown).not.toMatch(controlCharacter);
  });

  test.each(['terminal', 'journal'] as const)('cannot forge an entry in the %s log', (target) => {
    const fields = { msg: `a ${text}`, remedy: text, err: { message: `b ${text}` } };
    const json = JSON.stringify({ level: 'warn', time: new Date(0), ...fields, name: `c${text}` });
    const line = formatLogLine(json, { target, hasColours: false });
    expect(line).not.toMatch(controlCharacter);
    expect(line).not.toMatch(/\n\S/);
  });

  test('is read back unchanged from a metric label', () => {
    const lines = metricsText(reportWith(text)).trimEnd().split('\n');
    // The Prometheus text format has exactly these three escapes.
    const label = String.raw`\w+="((?:[^"\\]|\\["\\n])*)"`;
    const format = new RegExp(String.raw`^(# |\w+(\{${label}(,${label})*\})? \S+$)`);
    for (const line of lines) expect(line).toMatch(format);
    const info = lines.find((line) => line.startsWith('e2d_info{')) ?? '';
    const values = [...info.matchAll(new RegExp(label, 'g'))].map(([, value = '']) =>
      value.replace(/\\(.)/g, (_, next: string) => (next === 'n' ? '\n' : next)),
    );
    expect(values).toContain(text);
  });

  test('adds no markup or invalid XML character to the caption of a picture', () => {
    const svg = '<svg width="900" height="10" viewBox="0 0 900 10"></svg>';
    const drawn = highlightSvg(svg, new Set(), { caption: text });
    expect(new Set(drawn.match(/(?<=<\/?)\w+/g))).toEqual(new Set(['svg', 'text']));
    expect(drawn).not.toMatch(controlCharacter);
  });
});
