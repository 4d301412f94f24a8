import { expect, test } from 'vitest';
import { killedLine } from '../../../../../src/cli/replay/states.ts';
import type { Entry, Header } from '../../../../../src/node/event-log/entry.ts';
import {
  mergeRuns,
  type RunLog,
  type TimelineEntry,
} from '../../../../../src/node/event-log/replay/timeline.ts';
import { probe, RecordedRun, settledRun } from './recorded-run.ts';

function logOf({ segments }: Pick<RecordedRun, 'segments'>): RunLog {
  return {
    async *lines(): AsyncGenerator<Header | Entry> {
      for (const { header, entries } of segments) {
        yield header;
        yield* entries;
      }
    },
  };
}

async function mergedEntries(runs: readonly RunLog[]): Promise<TimelineEntry[]> {
  const { instants } = await mergeRuns(runs);
  const found: TimelineEntry[] = [];
  for await (const instant of instants) found.push(instant);
  return found;
}

function runStartedAt(name: string, at: string): RecordedRun {
  return settledRun({}, name, `2026-01-02T10:00:0${at}Z`);
}

test('runs of three nodes are merged by wall time, each entry with its node', async () => {
  const [a, b, c] = [
    runStartedAt('a', '0.000'),
    runStartedAt('b', '0.015'),
    runStartedAt('c', '5.000'),
  ];
  const merged = await mergedEntries([c, a, b].map(logOf));
  expect(merged.map(({ run, entry }) => `${run.label}${entry.seq}`).join(' ')).toBe(
    'a1 b1 a2 a3 b2 b3 a4 b4 c1 c2 c3 c4',
  );
  const wallTimes = merged.map(({ wallMs }) => wallMs);
  expect(wallTimes).toEqual([...wallTimes].sort((x, y) => x - y));
  expect(wallTimes[0]).toBe(Date.parse('2026-01-02T10:00:00.000Z'));
});

test('runs of one node are numbered in the order in which they began', async () => {
  const runs = [runStartedAt('a', '8.000'), runStartedAt('b', '0.000'), runStartedAt('a', '1.000')];
  const { runs: named, beginsAtMs } = await mergeRuns(runs.map(logOf));
  expect(named.map(({ label }) => label)).toEqual(['b', 'a#1', 'a#2']);
  expect(named.map(({ node }) => node)).toEqual(['b', 'a', 'a']);
  expect(beginsAtMs).toBe(Date.parse('2026-01-02T10:00:00.000Z'));
});

test('a run is marked as killed if it ends without a stop and its node runs again', async () => {
  const failed = new RecordedRun('a', {}, '2026-01-02T10:00:02.000Z').fails('prepare');
  const named = failed.segments.map((one) => ({ ...one, header: { ...one.header, node: 'a' } }));
  expect(failed.state).toBe('failed');
  const runs = [
    runStartedAt('a', '0.000'),
    runStartedAt('b', '1.000'),
    { segments: named },
    runStartedAt('a', '4.000'),
  ];
  const killed = (await mergedEntries(runs.map(logOf))).filter(
    ({ isKilledAfter }) => isKilledAfter,
  );
  expect(killed.map((instant) => killedLine(instant, null))).toEqual([
    expect.stringMatching(/^2026-01-02T10:00:00\.\d+Z a#1 was KILLED/),
  ]);
  expect(killed[0]?.entry.seq).toBe(4);
});

test('within a run the order is the recorded one, whatever the wall clock did', async () => {
  const a = runStartedAt('a', '5.000').cut();
  a.after(10).send(probe());
  const [first, second] = a.segments;
  if (!first || !second) throw new Error('no segments');
  const earlierHeader = { ...second.header, begunAt: '2026-01-02T09:00:00.000Z' };
  const jumped = { segments: [first, { header: earlierHeader, entries: second.entries }] };
  const merged = await mergedEntries([logOf(jumped), logOf(runStartedAt('b', '0.000'))]);
  const seqsOfA = merged.filter(({ run }) => run.label === 'a').map(({ entry }) => entry.seq);
  expect(seqsOfA).toEqual([1, 2, 3, 4, 5]);
});

test('a node is called by its checkpoint’s name, or by its run where nothing names it', async () => {
  const a = runStartedAt('a', '0.000').cut();
  a.send(probe());
  a.segments.shift();
  const nameless = new RecordedRun();
  const { runs } = await mergeRuns([logOf(a), logOf(nameless)]);
  expect(runs.map(({ label }) => label).sort()).toEqual(['a', 'run-a-20']);
});

test('there is nothing on the time line of logs without entries', async () => {
  const { header } = runStartedAt('a', '0.000');
  const empty = logOf({ segments: [{ header, entries: [] }] });
  const { runs, beginsAtMs } = await mergeRuns([empty]);
  expect([runs, beginsAtMs]).toEqual([[], null]);
  expect(await mergedEntries([empty])).toEqual([]);
});
