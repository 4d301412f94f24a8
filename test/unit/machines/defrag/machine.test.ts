import { describe, expect, test } from 'vitest';
import type { MemberDatabase } from '../../../../machines/defrag/defragmentation.ts';
import type { DefragmentationOutcome } from '../../../../machines/defrag/outcomes.ts';
import type { Identity } from '../../../../machines/facts.ts';
import { member, peer, settings, status } from '../../../support/builders.ts';
import { type ChartRun, observed, probed, settledVoter } from '../../../support/chart-run.ts';

const members = [member('a'), member('b'), member('c')];
const mostlyFree = { dbSizeBytes: 900_000_000, dbSizeInUseBytes: 100_000_000 };
const database: MemberDatabase = {
  memberId: 'mb',
  name: 'b',
  expectedMs: 3_000,
  sizeBytes: mostlyFree.dbSizeBytes,
  inUseBytes: mostlyFree.dbSizeInUseBytes,
};

interface Options {
  readonly maxStallMs?: number;
  readonly leaderId?: string;
  readonly size?: typeof mostlyFree;
  readonly of?: typeof members;
}

/** A settled voter that sees a member whose database is mostly free space. */
function fragmented(
  { maxStallMs = 30_000, leaderId = 'ma', size = mostlyFree, of = members }: Options = {},
  desired: Partial<Identity> = {},
) {
  const statuses = {
    ma: status('a', { leaderId }),
    mb: status('b', { leaderId, ...size }),
    mc: status('c', { leaderId }),
  };
  const peers = [peer('b', { status: 'running' }), peer('c', { status: 'running' })];
  return settledVoter(settings('a', { defragMaxStallMs: maxStallMs }), desired)
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(probed({ status: status('a', { leaderId }) }))
    .send(observed(1_000, { members: of, statuses }));
}

test('the managing node measures free space and then defragments', () => {
  const run = fragmented().done('weighDefragmentation', [database]);
  expect(run.input('defragment')).toMatchObject({ memberIds: ['mb'], maxStallMs: 30_000 });
  expect(run.input('defragment').reason.rule).toBe('S14');
  const done = { ...database, laterBytes: 101_000_000, stallMs: 900 };
  run.done('defragment', { members: [done] });
  expect(run.state).toContain('space.resting');
  expect(run.delayOf('defragmentationPause')).toBe(600_000);
});

describe('defragmentation is not considered', () => {
  const paused = { by: 'ann', why: 'racks', untilMs: null };
  test.each<[string, () => ChartRun]>([
    [
      'while little space is free',
      () => fragmented({ size: { ...mostlyFree, dbSizeInUseBytes: 8e8 } }),
    ],
    ['if it is disabled', () => fragmented({ maxStallMs: 0 })],
    ['while another node is responsible for the cluster', () => fragmented({ leaderId: 'mb' })],
    [
      'while there is a learner',
      () => fragmented({ of: [...members, member('d', { learner: true })] }),
    ],
    ['before the cluster has its desired size', () => fragmented({}, { wantedSize: 5 })],
    [
      'before every etcd has the desired settings',
      () => fragmented({}, { wantedSettings: { flags: { 'max-txn-ops': '256' } } }),
    ],
    ['while a member is unreachable', () => fragmented({ of: [...members, member('d')] })],
  ])('%s', (_, begin) => {
    expect(begin().running).not.toContain('weighDefragmentation');
  });

  test('while an operator has paused the cluster', () => {
    const run = fragmented().fails('weighDefragmentation');
    run.send(probed({ pause: paused })).elapse('defragmentationPause');
    expect(run.running).not.toContain('weighDefragmentation');
  });
});

test('leaves defragmentation to an operator if the expected stall is too long', () => {
  const run = fragmented().done('weighDefragmentation', [{ ...database, expectedMs: 30_001 }]);
  expect(run.state).toContain('space.resting');
  expect(run.running).not.toContain('defragment');
  expect(run.delayOf('defragmentationPause')).toBe(3_600_000);
});

describe('defragmentation backs off', () => {
  const nothingFreed = { ...database, laterBytes: database.sizeBytes, stallMs: 900 };
  const failed = { kind: 'failed', fault: { code: 'deadline', message: 'too late' } } as const;
  const refusal = { rule: 'S14', sentence: 'not now' } as const;
  test.each<[string, DefragmentationOutcome, number]>([
    ['no space was freed', { members: [nothingFreed] }, 3_600_000],
    ['no member needed it', { members: [] }, 600_000],
    ['a request timed out', { members: [], obstacle: failed }, 300_000],
    [
      'no space was freed before a timeout',
      { members: [nothingFreed], obstacle: failed },
      3_600_000,
    ],
    ['etcd failed midway', { members: [], obstacle: { ...failed, wasUnderWay: true } }, 3_600_000],
    [
      'another node held the lock',
      { members: [], obstacle: { kind: 'busy', holder: 'b' } },
      300_000,
    ],
    ['a rule refused it', { members: [], obstacle: { kind: 'refused', refusal } }, 300_000],
  ])('after a run in which %s', (_, outcome, pauseMs) => {
    const run = fragmented().done('weighDefragmentation', [database]).done('defragment', outcome);
    expect(run.delayOf('defragmentationPause')).toBe(pauseMs);
  });

  test.each<[string, DefragmentationOutcome]>([
    ['held the lock', { members: [], obstacle: { kind: 'busy', holder: 'b' } }],
    ['did the work', { members: [] }],
  ])('only briefly if another node %s while a member waits for disk space', (_, outcome) => {
    const waiting = { ...database, memberId: 'mc', name: 'c', blocker: 'Not enough disk space.' };
    const run = fragmented().done('weighDefragmentation', [database, waiting]);
    run.done('defragment', outcome);
    expect(run.delayOf('defragmentationPause')).toBe(20_000);
  });

  test('after a timeout while the databases were measured', () => {
    const run = fragmented().fails('weighDefragmentation', 'deadline');
    expect(run.delayOf('defragmentationPause')).toBe(300_000);
  });

  test('after a run that failed unexpectedly', () => {
    const run = fragmented().done('weighDefragmentation', [database]);
    run.fails('defragment', 'unexpected');
    expect(run.delayOf('defragmentationPause')).toBe(3_600_000);
  });
});

test('a full database does not wait for the defragmentation pause', () => {
  const run = fragmented().done('weighDefragmentation', []);
  run.send(probed({ alarms: ['nospace'] }));
  expect(run.running).toContain('freeSpace');
});

test('a full database is handled even after the measurement failed', () => {
  const run = fragmented().fails('weighDefragmentation');
  run.send(probed({ alarms: ['nospace'] }));
  expect(run.running).toContain('freeSpace');
});
