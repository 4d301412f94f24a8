import { describe, expect, test } from 'vitest';
import { isClaimOf, shutdownRecordOf } from '../../../../machines/lifecycle/clean-shutdown.ts';
import type { StopReport } from '../../../../machines/shutdown/facts.ts';

function report(memberId: string, changes: Partial<StopReport> = {}): StopReport {
  return {
    memberId,
    memberIds: ['a', 'b', 'c'],
    appliedIndex: 20,
    logIndex: 22,
    acknowledgedRevision: 10,
    loggedRevision: 12,
    ...changes,
  };
}

describe('S29: the shutdown record', () => {
  test('needs reports from a majority of the members', () => {
    expect(shutdownRecordOf([])).toBeNull();
    expect(shutdownRecordOf([report('a')])).toBeNull();
    expect(shutdownRecordOf([report('a'), report('removed')])).toBeNull();
  });

  test('stores the highest acknowledged revision once every member has reported', () => {
    const ahead = report('b', { acknowledgedRevision: 11, appliedIndex: 21, logIndex: 23 });
    expect(shutdownRecordOf([report('a'), ahead, report('c')])).toEqual({
      revision: 11,
      raftIndex: 23,
    });
  });

  test('counts uncommitted writes, which a missing member may have acknowledged', () => {
    expect(shutdownRecordOf([report('a'), report('b')])?.revision).toBe(12);
  });

  test('uses the member list of the member that applied the most', () => {
    const grown = report('b', { appliedIndex: 90, memberIds: ['a', 'b', 'c', 'd', 'e'] });
    expect(shutdownRecordOf([report('a'), grown])).toBeNull();
  });
});

describe('S29: a claim', () => {
  const node = (nodeId: string, host: string) => ({
    nodeId,
    name: nodeId,
    peerUrl: `http://${host}:2380`,
  });
  const claimants = [node('a', '10.0.0.1'), node('b', '10.0.0.2'), node('c', '10.0.0.3')];

  test('belongs to a set of nodes that includes a majority of the claimants', () => {
    expect(isClaimOf(claimants, [node('a', '10.0.0.9'), node('x', '10.0.0.2')])).toBe(true);
    expect(isClaimOf(claimants, [node('a', '10.0.0.1'), node('x', '10.0.0.8')])).toBe(false);
  });

  test('is not matched by a loopback address', () => {
    expect(isClaimOf([node('a', '127.0.0.1')], [node('x', '127.0.0.1')])).toBe(false);
  });
});
