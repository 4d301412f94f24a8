import { concatMap, filter, map, merge, NEVER, type Observable, scan, take } from 'rxjs';
import type { DataOwner } from '../../../machines/disk-facts.ts';
import type { EtcdExitReason } from '../../../machines/exit-facts.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { Observers } from '../../cluster/shared/effects.ts';
import { createObservers } from '../observers.ts';
import type { ShadowResources } from './shadow-host.ts';

/**
 * The observers of an observing e2d. Only `watchEtcd` differs, because e2d does not own the etcd.
 */
export function createShadowObservers(resources: ShadowResources): Observers {
  return { ...createObservers(resources), watchEtcd: () => watchObservedEtcd(resources) };
}

/** Detects the exit of the local etcd by its address, because its process may be hidden. */
function watchObservedEtcd(resources: ShadowResources): Observable<NodeEvent> {
  const { host, clock } = resources;
  const initial: { readonly owner: DataOwner | null; readonly hasEnded: boolean } = {
    owner: null,
    hasEnded: false,
  };
  const exit$ = host.neighbour$.pipe(
    scan(({ owner: knownOwner }, etcd) => {
      if (etcd.kind !== 'answers') return { owner: knownOwner, hasEnded: etcd.kind === 'gone' };
      const isOtherMember = knownOwner !== null && knownOwner.memberId !== etcd.owner.memberId;
      return { owner: knownOwner ?? etcd.owner, hasEnded: isOtherMember };
    }, initial),
    filter(({ hasEnded }) => hasEnded),
    take(1),
    concatMap(({ owner }) => inferExitReason(resources, owner)),
    map((reason): NodeEvent => ({ type: 'etcd.exited', atMs: clock.nowMs(), reason })),
  );
  return merge(exit$, NEVER);
}

const requestTimeoutMs = 1_000;

/** Asks the other members whether this one was removed, which makes etcd exit. */
async function inferExitReason(
  { endpoints, voters, own }: ShadowResources,
  owner: DataOwner | null,
): Promise<EtcdExitReason> {
  const message = `nothing is listening at ${own.url} any more`;
  const urls = voters.filter(({ id }) => id !== owner?.memberId).flatMap((one) => one.clientUrls);
  for (const url of urls) {
    const list = await endpoints
      .at(url)
      .memberList({ timeoutMs: requestTimeoutMs })
      .catch(() => null);
    if (list === null || list.clusterId !== owner?.clusterId) continue;
    if (list.members.some(({ id }) => id === owner.memberId)) break;
    return { kind: 'removed-from-cluster', sentence: 'its member was removed from the cluster' };
  }
  return { kind: 'crashed', sentence: message };
}
