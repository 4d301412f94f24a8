import { describe, expect, test } from 'vitest';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { eventsBetween } from '../../../../src/tools/playground/report-events.ts';
import { type ObservedNode, viewOf } from '../../../../src/tools/playground/view-of.ts';
import { degraded } from '../../cli/status-example.ts';
import { voting, wiped } from './view-example.ts';

const named = (name: string, overrides: Partial<StatusReport> = {}): StatusReport => ({
  ...degraded,
  node: { ...degraded.node, name, state: voting },
  ...overrides,
});
const lost = { state: 'lost', sinceMs: 0, witnesses: [] } as const;
const held = { state: 'held', sinceMs: 0, witnesses: [] } as const;

describe('between two reports of a node', () => {
  test('no event is emitted if nothing changed or a report is missing', () => {
    expect(eventsBetween(degraded, { ...degraded })).toEqual([]);
    expect(eventsBetween(null, degraded)).toEqual([]);
    expect(eventsBetween(degraded, null)).toEqual([]);
  });

  test('losing and regaining quorum are reported', () => {
    const [withQuorum, withoutQuorum] = [
      named('m1', { quorum: held }),
      named('m1', { quorum: lost }),
    ];
    expect(eventsBetween(withQuorum, withoutQuorum)).toEqual(['has lost quorum']);
    expect(eventsBetween(withoutQuorum, withQuorum)).toEqual(['has quorum']);
  });

  test('a node that never had quorum has not lost it', () => {
    const starting = named('m1', { quorum: { ...lost, state: 'unknown' } });
    expect(eventsBetween(starting, named('m1', { quorum: lost }))).toEqual([
      'is waiting for quorum',
    ]);
  });

  test('only the new leader reports a leader change', () => {
    const before = { leader: 'm3', members: [] };
    const after = { leader: 'm2', members: [] };
    expect(eventsBetween(named('m2', before), named('m2', after))).toEqual(['is now the leader']);
    expect(eventsBetween(named('m1', before), named('m1', after))).toEqual([]);
  });

  test('the leader reports members that are added, promoted and removed', () => {
    const [m1, m2, learner] = degraded.members;
    if (m1 === undefined || m2 === undefined || learner === undefined) throw new Error('example');
    const at = (...members: StatusReport['members']) => named('m2', { leader: 'm2', members });
    expect(eventsBetween(at(m1, m2), at(m1, m2, learner))).toEqual([
      'reports that the new member abc was added as a learner',
    ]);
    const voter = { ...learner, name: 'm3', learner: false };
    expect(eventsBetween(at(m1, m2, learner), at(m1, m2, voter))).toEqual([
      'reports that member m3 was promoted to voter',
    ]);
    expect(eventsBetween(at(m1, m2), at(m2))).toEqual(['reports that member m1 was removed']);
    const follower = named('m1', { leader: 'm2', members: [m2] });
    expect(eventsBetween({ ...follower, members: [m1, m2] }, follower)).toEqual([]);
  });
});

describe('the view', () => {
  const processes = { e2d: true, etcd: true, paused: false };
  const node = (name: string, overrides: Partial<ObservedNode> = {}): ObservedNode => ({
    name,
    processes,
    isDisconnected: false,
    report: named(name, { quorum: held }),
    ...overrides,
  });
  const view = (...nodes: ObservedNode[]) => viewOf({ ...wiped, nodes });

  test('takes roles and health from the members, and the rest from the node itself', () => {
    const [m1, m2, m9] = view(node('m1'), node('m2'), node('m9', { report: null })).nodes;
    expect(m1).toMatchObject({ role: 'follower', health: 'healthy', own: { state: voting } });
    expect(m2).toMatchObject({ role: 'leader' });
    expect(m9).toMatchObject({ role: 'no member', health: 'unknown', own: null });
  });

  test('ignores the report of a node that is cut off, paused or without quorum', () => {
    const old = named('m1', { quorum: held, leader: 'm1' });
    const untrusted: readonly Partial<ObservedNode>[] = [
      { isDisconnected: true, report: old },
      { processes: { ...processes, paused: true }, report: old },
      { report: { ...old, quorum: lost } },
    ];
    for (const overrides of untrusted) {
      expect(view(node('m1', overrides), node('m2'))).toMatchObject({
        quorum: 'held',
        leader: 'm2',
      });
    }
  });

  test('shows no leader without quorum, and unknown values if no node responds', () => {
    const report = named('m1', { quorum: lost, leader: 'm1' });
    expect(view(node('m1', { report }))).toMatchObject({ quorum: 'lost', leader: null });
    const unreachable = view(node('m1', { report: null }));
    expect(unreachable).toMatchObject({ quorum: 'unknown', leader: null });
    expect(unreachable.nodes[0]).toMatchObject({ role: 'unknown' });
  });
});
