import { describe, expect, test } from 'vitest';
import type { Member } from '../../../../machines/facts.ts';
import type { Decision } from '../../../../machines/lifecycle/decision.ts';
import { disagreementLines, disagreementRecord } from '../../../../src/cli/replay/disagreements.ts';
import type { Entry } from '../../../../src/node/event-log/entry.ts';
import { Disagreements } from '../../../../src/node/event-log/replay/disagreements.ts';
import type { TimelineEntry } from '../../../../src/node/event-log/replay/timeline.ts';
import { member, statuses } from '../../../support/builders.ts';
import { removalRun } from '../../node/event-log/replay/recorded-run.ts';

const { header } = removalRun();
const firstMs = Date.parse('2026-01-31T03:12:00Z');
const up = 'active.running.(etcd.up.healthy)';
const waits = { kind: 'wait', rule: 'S2', reason: 'b has data', facts: {} } as Decision;

interface EntrySpec {
  /** Seconds since the first entry. */
  readonly at: number;
  readonly node?: string;
  readonly run?: string;
  readonly state?: string;
  readonly event?: Entry['event'];
  readonly effects?: Entry['effects'];
  readonly decision?: Decision;
}

/** The text output for these entries, without the date heading and the summary line. */
function findingLines(...entries: readonly EntrySpec[]): readonly string[] {
  return lines(...entries)
    .slice(1, -2)
    .map((line) => line.trim());
}

function lines(...entries: readonly EntrySpec[]): readonly string[] {
  const { found, alike } = foundIn(entries);
  return disagreementLines(found, { alike, firstMs, lastMs: firstMs + 600_000 });
}

function foundIn(entries: readonly EntrySpec[]) {
  const disagreements = new Disagreements();
  for (const { at, node = 'a', run = node, ...one } of entries) {
    const { state = up, event = { type: 'loop.delayed' }, effects = [], decision = null } = one;
    const entry = { seq: 1, atMs: 0, actor: 'node', state, event, effects };
    const wallMs = firstMs + at * 1_000;
    const instant = { run: { label: run, node }, header, entry, wallMs } as TimelineEntry;
    disagreements.take(instant, decision);
  }
  return { found: disagreements.end(), alike: disagreements.alike };
}

function starts(
  src: string,
  input: object,
  sentence: string,
  id = src,
): Pick<EntrySpec, 'effects'> {
  const reason = { rule: 'S11', sentence };
  return { effects: [{ kind: 'start', id, src, input: { ...input, reason } }] };
}

function ends(id: string, output: unknown): Pick<EntrySpec, 'event'> {
  return { event: { type: `xstate.done.actor.${id}`, output, actorId: id } };
}

function sees(members: readonly Member[], answering = statuses('a')): Pick<EntrySpec, 'event'> {
  const observation = { members, statuses: answering, progress: null };
  return { event: { type: 'members.observed', atMs: 0, observation } };
}

const [a, b, c] = [member('a'), member('b'), member('c')];
const ground = { kind: 'gone', heldMs: 300_000 };
const removal = starts(
  'changeMembership',
  { change: { kind: 'remove', memberId: 'mb', ground } },
  'member b has been missing for 5 m by every kind of evidence',
  'remove',
);
const launch = starts('launchEtcd', {}, 'etcd ended, and its data is here');
const overtaken = { kind: 'failed', fault: { code: 'overtaken', message: 'the member was back' } };

describe('an action that e2d would have taken', () => {
  test('is reported with what made it obsolete', () => {
    expect(
      findingLines(
        { at: 0, ...sees([a, b, c]) },
        { at: 5, ...removal },
        { at: 1685, ...ends('remove', overtaken) },
      ),
    ).toEqual([
      'At 03:12:05 e2d would have removed member b: member b has been missing for 5 m by every kind of evidence. The other manager had not done so by 03:40:05, when the member was back.',
    ]);
  });

  test('is reported with the delay if the other manager took it later', () => {
    expect(
      findingLines({ at: 0, ...launch }, { at: 90, ...ends('launchEtcd', { pid: 0 }) }),
    ).toEqual([
      'At 03:12:00 e2d would have started etcd on a: etcd ended, and its data is here. The other manager did the same at 03:13:30, 1m30s later.',
    ]);
  });

  test('is reported as pending at the end of the log, also past midnight', () => {
    expect(findingLines({ at: 0, ...launch }, { at: 75_600 })).toEqual([
      expect.stringMatching(/had not done so by the end of the log at 00:12:00 on 2026-02-01\.$/),
    ]);
  });

  test('is only counted if both took it at about the same time', () => {
    const all = lines({ at: 0, ...launch }, { at: 3, ...ends('launchEtcd', { pid: 0 }) });
    expect(all).toEqual([
      'In 10m, e2d and the other manager never disagreed, and took the same action within seconds once.',
    ]);
  });

  test('is ignored if a rule forbids it', () => {
    const refused = { kind: 'refused', refusal: { rule: 'S10', sentence: 'no majority' } };
    expect(lines({ at: 0, ...removal }, { at: 9, ...ends('remove', refused) })).toHaveLength(1);
  });

  test('is reported once across nodes and across restarts of a node', () => {
    const stopped: Omit<EntrySpec, 'at'> = {
      state: 'stopping',
      effects: [{ kind: 'stop', id: 'launchEtcd' }],
    };
    const found = findingLines(
      { at: 0, ...launch },
      { at: 20, ...stopped },
      { at: 60, run: 'a#2', state: 'active', ...ends('prepare', { adoptedPid: 0 }) },
      { at: 100, node: 'a', ...sees([a, b, c]) },
      { at: 100, ...removal },
      { at: 101, node: 'c', ...removal },
      { at: 200, node: 'c', ...ends('remove', overtaken) },
      { at: 201, ...ends('remove', overtaken) },
    );
    expect(found).toEqual([
      expect.stringMatching(/started etcd on a: .* at 03:13:00, 1m later/),
      expect.stringMatching(/removed member b: .* not done so by 03:15:20/),
    ]);
  });
});

describe('an action of the other manager', () => {
  test('is reported if e2d had no reason for it', () => {
    const before = { at: 0, ...sees([a, b, c], statuses('a', 'b')) };
    expect(
      findingLines(before, { at: 60, ...sees([a, c]) }, { at: 61, node: 'c', ...sees([a, c]) }),
    ).toEqual([
      'At 03:13:00 the other manager removed member b, which was reachable; e2d had no reason to remove it yet.',
    ]);
  });

  test('is ignored if e2d wanted the same', () => {
    const done = { kind: 'done', clusterId: 'c1', members: [a, c], memberId: 'mb' };
    const found = lines(
      { at: 0, ...sees([a, b, c]) },
      { at: 5, ...removal },
      { at: 7, ...sees([a, c]) },
      { at: 8, ...ends('remove', done) },
    );
    expect(found).toHaveLength(1);
  });

  test('is not reported separately if e2d wanted the same and saw it later', () => {
    const done = { kind: 'done', clusterId: 'c1', members: [a, c], memberId: 'mb' };
    const found = findingLines(
      { at: 0, ...sees([a, b, c]) },
      { at: 5, ...removal },
      { at: 95, ...ends('remove', done) },
      { at: 120, ...sees([a, c]) },
    );
    expect(found).toEqual([expect.stringMatching(/would have removed member b: .*, 1m30s later/)]);
  });

  test('is reported if a new member can vote before it has the data', () => {
    const d = member('d');
    const learner = member('e', { learner: true });
    const first = { at: 0, ...sees([a, b, c]) };
    expect(findingLines(first, { at: 2, ...sees([a, b, c, d, learner]) })).toEqual([
      expect.stringMatching(/^At 03:12:02 the other manager added member d directly as a voter; /),
    ]);
  });

  test('is ignored if a new member may have been a learner between two observations', () => {
    const first = { at: 0, ...sees([a, b, c]) };
    expect(lines(first, { at: 60, ...sees([a, b, c, member('d')]) })).toHaveLength(1);
    const unstarted = { at: 60, ...sees([a, b, c, member('d', { name: '' })]) };
    expect(findingLines(first, unstarted)).toEqual([
      expect.stringContaining('directly as a voter'),
    ]);
  });

  test('is reported if e2d would have waited', () => {
    const deciding = { state: 'active.deciding.surveying', decision: waits };
    expect(
      findingLines({ at: 0, ...deciding }, { at: 60, ...deciding }, { at: 61, state: up }),
    ).toEqual([
      'At 03:13:01 the other manager started etcd on a; e2d would have kept waiting: b has data.',
    ]);
  });

  test('is reported with the reason e2d had before it saw that etcd', () => {
    const deciding = { state: 'active.deciding.surveying', decision: waits };
    const survey = { data: { kind: 'readable', member: null }, abandonedStart: false, stamp: null };
    const later = { ...waits, reason: 'this data is of another member' };
    const seen = { event: { type: 'host.surveyed', atMs: 0, survey }, decision: later };
    const found = findingLines(
      { at: 0, ...deciding },
      { at: 60, ...deciding, ...seen },
      { at: 65, ...deciding, decision: later },
      { at: 70, run: 'a#2', state: 'active', ...ends('prepare', { adoptedPid: 7 }) },
    );
    expect(found).toEqual([expect.stringMatching(/^At 03:13:00 .* kept waiting: b has data\.$/)]);
  });

  test('is ignored if e2d had stopped waiting', () => {
    const deciding = { state: 'active.deciding.surveying', decision: waits };
    const launching = { state: 'active.running.(etcd.launching)' };
    const found = lines({ at: 0, ...deciding }, { at: 60, ...launching }, { at: 63, state: up });
    expect(found).toHaveLength(1);
  });
});

test('the same findings are available as records', () => {
  const { found } = foundIn([
    { at: 0, ...launch },
    { at: 90, ...ends('launchEtcd', { pid: 0 }) },
  ]);
  expect(found.map(disagreementRecord)).toEqual([
    {
      time: '2026-01-31T03:12:00.000Z',
      e2d: 'would have started etcd on a',
      because: 'etcd ended, and its data is here',
      until: '2026-01-31T03:13:30.000Z',
      end: 'late',
    },
  ]);
});
