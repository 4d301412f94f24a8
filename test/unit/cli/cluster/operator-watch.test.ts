import { expect, test } from 'vitest';
import { blocker, type Finding } from '../../../../machines/preflight/finding.ts';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { E2dError, textWithRemedy } from '../../../../src/base/errors/e2d-error.ts';
import { OperatorWatch, unmanagedMember } from '../../../../src/cli/cluster/wait.ts';
import { degraded } from '../status-example.ts';

/** Polls once a second for two minutes. Returns when and why the wait ended, or null. */
function waitWith(poll: (seconds: number) => readonly [StatusReport, Finding | null]) {
  let seconds = 0;
  const watch = new OperatorWatch({ nowMs: () => seconds * 1_000 });
  try {
    for (; seconds < 120; seconds += 1) watch.check(...poll(seconds));
    return null;
  } catch (error) {
    if (!(error instanceof E2dError)) throw error;
    return { seconds, code: error.code, text: textWithRemedy(error) };
  }
}

const stuck: StatusReport = {
  ...degraded,
  needsOperator: true,
  waitingFor: { rule: 'S14', sentence: 'too many removals', command: 'e2d node return m3' },
};

test('S28: --wait ends with the reason and the remedy when the node needs an operator', () => {
  expect(waitWith(() => [stuck, null])).toEqual({
    seconds: 5,
    code: 'E2D_NEEDS_OPERATOR',
    text: expect.stringContaining('m1: too many removals. e2d node return m3'),
  });
});

test('--wait continues through normal progress and through a brief wait for an operator', () => {
  expect(waitWith((seconds) => [seconds % 10 < 4 ? stuck : degraded, null])).toBeNull();
});

test('--wait gives lost quorum and a missing node a minute to return', () => {
  const lost = { ...stuck, quorum: { ...stuck.quorum, state: 'lost' as const } };
  const missing = blocker('e2d does not run on m2.', 'Start it.');
  expect(waitWith(() => [lost, null])?.seconds).toBe(60);
  expect(waitWith(() => [degraded, missing])?.seconds).toBe(60);
  expect(waitWith((seconds) => [degraded, seconds < 50 ? missing : null])).toBeNull();
});

test('--wait gives an autoscaler 15 minutes to start a spare node', () => {
  let nowMs = 0;
  const watch = new OperatorWatch({ nowMs: () => nowMs });
  const check = () => watch.check(degraded, null, blocker('No node is ready.', 'Start one.'));
  check();
  nowMs = 15 * 60_000 - 1;
  expect(check).not.toThrow();
  nowMs += 1;
  expect(check).toThrow('No node is ready.');
});

test('--wait ends when an unhealthy member needs an operator, but not for a standby node', () => {
  const peers = degraded.peers.map((peer) => ({ ...peer, needsOperator: true as const }));
  const members = degraded.members.map((one) => ({ ...one, health: 'unhealthy' as const }));
  expect(waitWith(() => [{ ...degraded, peers, members }, null])?.text).toContain('on m2');
  expect(waitWith(() => [{ ...degraded, peers }, null])).toBeNull();
});

test('a member without e2d blocks restarts, but not the removal of another member', () => {
  const report = { ...degraded, etcd: { ...degraded.etcd, memberId: '8e9e05c5216469m1' } };
  expect(unmanagedMember(report)).toBeNull();
  expect(unmanagedMember({ ...report, peers: [] })?.cause).toContain('does not run on m2');
  expect(unmanagedMember({ ...report, peers: [] }, 'm1')).toBeNull();
});
