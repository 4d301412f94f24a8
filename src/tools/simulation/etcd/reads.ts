import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { confirmLeadership } from './leadership.ts';
import type { RaftMember } from './member.ts';
import { linkedBothWays, type RaftNetwork, roundTripMs } from './network.ts';
import { readRetryMs, requestTimeoutMs } from './timing.ts';

/**
 * Waits until a quorum confirms the leader and the member has applied everything committed before
 * the read. Retries while no quorum answers. `done` receives the remaining latency of the reply in
 * milliseconds, or the error.
 */
export function linearizableRead(
  net: RaftNetwork,
  member: RaftMember,
  done: (answer: number | EtcdError) => void,
): void {
  const deadlineMs = net.world.clock.nowMs() + requestTimeoutMs;
  let isFinished = false;
  const finish = (answer: number | EtcdError) => {
    if (isFinished) return;
    isFinished = true;
    removeLossListener();
    done(answer);
  };
  const removeLossListener = member.onLeaderLost(() =>
    finish(new EtcdError('no-leader', 'etcdserver: leader changed')),
  );
  const attempt = () => {
    if (isFinished) return;
    const confirmed = confirm(net, member);
    if (confirmed !== null) {
      member.whenApplied(confirmed.index, () => finish(confirmed.tookMs));
    } else if (net.world.clock.nowMs() >= deadlineMs) {
      finish(new EtcdError('deadline', 'etcdserver: request timed out'));
    } else member.process.later(readRetryMs, attempt);
  };
  attempt();
}

function confirm(
  net: RaftNetwork,
  member: RaftMember,
): { readonly index: number; readonly tookMs: number } | null {
  const leader = member.leaderId === null ? null : net.find(member.leaderId);
  if (leader === null) return null;
  if (leader !== member && !linkedBothWays(net, member, leader)) return null;
  const confirmedMs = confirmLeadership(net, leader);
  if (confirmedMs === null) return null;
  const forwardingMs = leader === member ? 0 : roundTripMs(net, member, leader);
  return { index: leader.data.commit, tookMs: confirmedMs + forwardingMs };
}
