import { exhaustMap, finalize, ignoreElements, type Observable, tap } from 'rxjs';
import type { Member, MemberId } from '../../../machines/facts.ts';
import { wasDiscardedFor } from '../../../machines/lifecycle/ancestry.ts';
import { isNodeOfMember, memberName } from '../../../machines/quorum.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import type { MembersProbe } from '../../adapters/etcd/probes/probe-members.ts';
import { abortable$ } from '../../adapters/etcd/probes/repeat-probe.ts';
import { probeTimeoutMs } from '../shared/probe-timing.ts';
import { type NodeResources, peersOf, type UnmanagedSuccessor } from '../shared/resources.ts';

/**
 * S15: keeps `unmanagedSuccessors` current. Gossip cannot show a recovered cluster whose e2d is
 * down, but its etcd still answers at the address of the member that it was recovered from.
 */
export function trackUnmanagedSuccessors$(
  probes$: Observable<MembersProbe>,
  resources: NodeResources,
): Observable<never> {
  // Such a member looks dead, so its address must be remembered beyond its removal.
  const displaced = new Map<MemberId, Member>();
  const check = async (member: Member, signal: AbortSignal) => {
    const hasE2d = peersOf(resources).some(
      (peer) => peer.liveness === 'alive' && isNodeOfMember(peer, member),
    );
    const found = hasE2d
      ? null
      : await Promise.any(member.clientUrls.map((url) => successorAt(url, resources, signal)));
    if (found === null) displaced.delete(member.id);
    return found === null ? [] : [{ ...found, name: memberName(member) }];
  };
  const checkAll = (signal: AbortSignal) =>
    Promise.all([...displaced.values()].map((member) => check(member, signal).catch(() => [])));
  return probes$.pipe(
    tap(({ asked, faults }) => {
      for (const member of asked) {
        if (faults[member.id]?.code === 'wrong-member') displaced.set(member.id, member);
      }
    }),
    exhaustMap(() => abortable$(checkAll)),
    tap((found) => {
      resources.unmanagedSuccessors = found.flat();
    }),
    finalize(() => {
      resources.unmanagedSuccessors = [];
    }),
    ignoreElements(),
  );
}

/** Returns null unless an operator has replaced this node's cluster with the one at this URL. */
async function successorAt(
  url: string,
  { endpoints, belonging }: NodeResources,
  signal: AbortSignal,
): Promise<Omit<UnmanagedSuccessor, 'name'> | null> {
  const options = { timeoutMs: probeTimeoutMs, signal, linearizable: false };
  const record = await readClusterRecord(endpoints.at(url), options);
  if (!wasDiscardedFor(record, belonging.lineage)) return null;
  const { clusterId } = await endpoints.at(url).status(options);
  return clusterId === belonging.clusterId ? null : { url, clusterId };
}
