import { describe, expect, test } from 'vitest';
import type { Member, MemberStatus } from '../../../machines/facts.ts';
import { ownDueRemoval } from '../../../machines/membership/due-removal.ts';
import { servingVoters } from '../../../machines/membership/liveness.ts';
import { refuseRestart } from '../../../machines/membership/refuse-restart.ts';
import {
  departingMember,
  leaderIsToLeave,
  refuseDeparture,
} from '../../../machines/membership/size.ts';
import { checkQuorumMargin } from '../../../machines/preflight/quorum-margin.ts';
import { corruptWarning } from '../../../src/cluster/local-member/corrupt-warning.ts';
import { membersProbeEveryMs } from '../../../src/cluster/shared/probe-intervals.ts';
import { healthOf } from '../../../src/node/reports/health.ts';
import { statusReport } from '../../../src/node/reports/status.ts';
import { clientUrlOf, evidence, member, peer, status, statuses } from '../../support/builders.ts';
import { observed, settledVoter } from '../../support/chart-run.ts';

const inputs = {
  ...{ processId: 1, stateSinceMs: 0, quorumSinceMs: 0, lastErrorAgeMs: 0 },
  ...{ warnings: [], certificates: [], search: null, room: null },
  clock: { nowMs: () => 0, wallTime: () => new Date(0) },
};
const peers = ['b', 'c'].map((name) =>
  peer(name, { status: 'running', data: 'readable', clusterId: 'c1' }),
);
const leaving = (name: string) => ({ leaving: [{ id: `m${name}`, name }] });

/** A cluster of three, in which only `c` differs. */
function clusterWith(ofStatus: Partial<MemberStatus>, ofMember: Partial<Member> = {}) {
  const seen = {
    members: [member('a'), member('b'), member('c', ofMember)],
    statuses: { ...statuses('a', 'b'), mc: status('c', ofStatus) },
  };
  const { snapshot } = settledVoter()
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(observed(0, seen));
  const probeMs = membersProbeEveryMs(snapshot, 60_000);
  return { facts: evidence({ ...seen, peers }), report: statusReport(snapshot, inputs), probeMs };
}

test.each<[string, Partial<MemberStatus>, Partial<Member>]>([
  ['has not caught up', { raftIndex: 12, stalledMs: 15_000 }, {}],
  ['cannot start again', { lacksFiles: true }, {}],
  ['has its client port', {}, { peerUrls: [clientUrlOf('c')] }],
])('S14: status and every stop agree on a member that %s', (cause, ofStatus, ofMember) => {
  const { facts, report, probeMs } = clusterWith(ofStatus, ofMember);
  const named = expect.stringContaining(`c ${cause}`);
  expect(report).toMatchObject({
    safeToStopOne: { safe: false, reason: named },
    warnings: [named],
    next: named,
  });
  expect(healthOf(report)).toBe('degraded');
  expect(probeMs).toBe(1_000);
  expect(refuseRestart(facts)).toEqual({ rule: 'S14', sentence: named });
  expect(checkQuorumMargin(facts)).toMatchObject([{ severity: 'blocker' }]);
  expect(leaderIsToLeave({ ...facts, ...leaving('a') })).toBe(false);
  expect(departingMember({ ...facts, ...leaving('b') })).toBeUndefined();
  expect(departingMember({ ...facts, ...leaving('c') })?.name).toBe('c');
  expect(departingMember({ ...facts, wantedSize: 1 })?.name).toBe('c');
  expect(servingVoters(facts), 'S11: it is not gone').toHaveLength(3);
});

test('a member that is far behind but makes progress is healthy', () => {
  const { facts, report, probeMs } = clusterWith({ raftIndex: 12, raftAppliedIndex: 1 });
  expect(report).toMatchObject({ safeToStopOne: { safe: true }, warnings: [] });
  expect(refuseRestart(facts)).toBeNull();
  expect(probeMs).toBe(60_000);
});

test.each([{ stalledMs: 3_000 }, { stalledMs: 100_000, dbSizeBytes: 1e9 }])(
  'a member that may still catch up delays a stop, but is not accused: %o',
  (stalled) => {
    const { report } = clusterWith({ raftIndex: 12, ...stalled });
    expect(report).toMatchObject({ safeToStopOne: { safe: false }, warnings: [] });
    expect(healthOf(report)).toBe('well');
  },
);

test('S28: if all members lack their files, each can still be replaced', () => {
  const all = [...'abc'].map((name) => [`m${name}`, status(name, { lacksFiles: true })] as const);
  const facts = evidence({ statuses: Object.fromEntries(all), peers });
  expect(departingMember({ ...facts, ...leaving('b') })?.name).toBe('b');
  expect(leaderIsToLeave({ ...facts, ...leaving('a') })).toBe(true);
});

describe('S38: shrinking keeps the only member that has not skipped writes', () => {
  const withLeader = (ofLeader: Partial<MemberStatus>) => ({
    members: [member('a'), member('b')],
    statuses: { ma: status('a', ofLeader), mb: status('b', { revision: 100 }) },
  });

  test('just before the removal, after a single probe', () => {
    const refusal = (revision: number) => {
      const facts = evidence({ ...withLeader({ revision }), peers, wantedSize: 1 });
      return refuseDeparture(facts.members[1], facts);
    };
    expect(refusal(100)).toBeNull();
    expect(refusal(90)).toMatchObject({
      rule: 'S38',
      command: expect.stringContaining('e2d etcd check'),
    });
  });

  test('without further attempts, and status says why', () => {
    const shrinking = (ofLeader: Partial<MemberStatus>) => {
      const { context } = settledVoter().send({ type: 'gossip.changed', atMs: 0, peers }).snapshot;
      return {
        ...context,
        identity: { ...context.identity, wantedSize: 1 },
        observation: { ...context.observation, ...withLeader(ofLeader) },
      };
    };
    expect(ownDueRemoval(shrinking({ revision: 100 }))).toMatchObject({ memberId: 'mb' });
    const waiting = shrinking({ revision: 90, lowerRevisionProbes: 3 });
    expect(ownDueRemoval(waiting)).toBeNull();
    expect(corruptWarning(waiting)).toContain('The resize waits if only a would stay');
    // A probe that cannot tell keeps the mark of the earlier ones.
    expect(ownDueRemoval(shrinking({ revision: 100, lowerRevisionProbes: 3 }))).toBeNull();
  });
});
