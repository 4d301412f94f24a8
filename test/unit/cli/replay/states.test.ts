import { assert, describe, expect, test } from 'vitest';
import { isTransition, stateLines, stateRecord } from '../../../../src/cli/replay/states.ts';
import { moment, resolvePosition } from '../../../../src/cli/replay/timeline-position.ts';
import type { Timeline, TimelineEntry } from '../../../../src/node/event-log/replay/timeline.ts';
import { following, installedRead } from '../../../support/installed-etcd-walks.ts';
import { removalRun } from '../../node/event-log/replay/recorded-run.ts';

const { header, entries } = removalRun();
const nodes = ['a', 'a-node-with-a-long-name'].map((label) => ({ label, node: label }));
const beginsAtMs = Date.parse(header.begunAt);

function timelineEntries(label: string): TimelineEntry[] {
  const run = { label, node: label };
  return entries.map((entry) => {
    return { run, header, entry, wallMs: beginsAtMs + entry.atMs - header.begunAtMs };
  });
}

function linesAt(columns: number | null): string[] {
  const line = stateLines(nodes, columns);
  return nodes.flatMap(({ label }) => {
    let before: string | null = null;
    return timelineEntries(label).flatMap((instant) => {
      const lines = isTransition(instant, before, null) ? [line(instant, before, null)] : [];
      before = instant.entry.state;
      return lines;
    });
  });
}

describe('transition lines', () => {
  test.each([40, 59, 60, 79, 80, 120, 200])('are aligned and fit into %i columns', (columns) => {
    const lines = linesAt(columns);
    expect(lines).toHaveLength(12);
    for (const line of lines) expect(line.length).toBeLessThanOrEqual(columns);
    const arrows = lines.map((line) => /\d [→a-z(]/.exec(line)?.index);
    expect(new Set(arrows).size).toBe(1);
    expect(lines.some((line) => line.includes('→'))).toBe(true);
  });

  test('show the time, node, entry and target state at 40 columns', () => {
    const [first, , third] = linesAt(40);
    expect(first).toBe('10:00:00 a           1 → preparing');
    expect(third).toBe('10:00:00 a           3 → member.etcd.up…');
  });

  test('include the states that the log does not record', () => {
    const run = following();
    const step = { before: run.snapshot, snapshot: run.send(installedRead().brief).snapshot };
    const instant = timelineEntries('a').findLast(({ entry }) => entry.effects.length === 0);
    assert(instant);
    const { state } = instant.entry;
    expect(isTransition(instant, state, null)).toBe(false);
    expect(isTransition(instant, state, step)).toBe(true);
    expect(stateLines(nodes, null)(instant, state, step)).toContain(
      'installed-etcd.version.watching → installed-etcd.version.comparing',
    );
    expect(stateRecord(instant, state, step)).toMatchObject({
      to: state,
      otherStates: { to: expect.arrayContaining(['installed-etcd.active.version.comparing']) },
    });
  });

  test('are not truncated without a terminal', () => {
    const last = linesAt(null).at(-1) ?? '';
    expect(last).toContain('a-node-with-a-long-name     66 members.observed');
    expect(last).toMatch(/all checks have shown member c as down for [^)]+\)$/);
  });
});

const timeline: Timeline = {
  runs: [{ label: 'a', node: 'a' }],
  beginsAtMs: Date.parse('2026-01-02T10:00:00.500Z'),
  instants: (async function* () {})(),
};

describe('positions in a log', () => {
  test.each([
    ['120', { label: 'a', seq: 120 }],
    ['a:7', { label: 'a', seq: 7 }],
    ['90s', '2026-01-02T10:01:30.500Z'],
    ['1h', '2026-01-02T11:00:00.500Z'],
    ['10:00:00', '2026-01-02T10:00:00.000Z'],
    ['10:05', '2026-01-02T10:05:00.000Z'],
    ['9:59:59', '2026-01-03T09:59:59.000Z'],
    ['2026-01-05T06:07:08.9', '2026-01-05T06:07:08.900Z'],
    ['2026-01-05T06:07:08+02:00', '2026-01-05T04:07:08.000Z'],
    ['2026-01-05', '2026-01-05T00:00:00.000Z'],
  ])('%s', (text, expected) => {
    const wanted = moment.parse(text);
    if (wanted === undefined) throw new Error('not understood');
    const position = resolvePosition(wanted, timeline);
    expect('seq' in position ? position : new Date(position.wallMs).toISOString()).toEqual(
      expected,
    );
  });

  test.each(['', '0', '-3', 'soon', '25:00', '10:61:00', '2026-13-01T00:00:00Z', 'a:', ':3'])(
    '%j is rejected',
    (text) => {
      expect(moment.parse(text)).toBeUndefined();
    },
  );
});
