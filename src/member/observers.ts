import {
  distinctUntilChanged,
  from,
  map,
  merge,
  NEVER,
  type Observable,
  switchMap,
  throwError,
} from 'rxjs';
import { roundFreeBytes } from '../../machines/defrag/disk-space.ts';
import type { NodeEvent } from '../../machines/node/events.ts';
import type { OwnProbe } from '../../machines/probe-facts.ts';
import { probeOwn$ } from '../etcd/probes/probe-local-etcd.ts';
import type { Observers } from '../runtime/driver.ts';
import { probeTiming } from '../runtime/probe-timing.ts';
import { knownPlace, type ReadOnlyNodeResources } from '../runtime/resources.ts';
import { dataVerdicts } from './data-verdict.ts';

export function memberObservers(resources: ReadOnlyNodeResources) {
  return {
    observeEtcd: () => observeEtcd(resources),
    watchEtcd: ({ pid }) => watchEtcd(resources, pid),
  } satisfies Partial<Observers>;
}

function observeEtcd(resources: ReadOnlyNodeResources): Observable<NodeEvent> {
  const verdictAt = dataVerdicts(resources);
  return resources.ownEveryMs$.pipe(
    distinctUntilChanged(),
    switchMap((intervalMs) => probeOwn$(resources.own, { ...probeTiming(resources), intervalMs })),
    map(({ atMs, probe }) => ({
      type: 'etcd.probed',
      atMs,
      probe: { ...probe, ...verdictAt(probe), ...hostFacts(resources) },
    })),
  );
}

/** The fields of a probe that come from the host and not from etcd. */
function hostFacts(resources: ReadOnlyNodeResources): Partial<OwnProbe> {
  const scheduledAtMs = resources.host.snapshots?.scheduledAtMs() ?? null;
  const freeBytes = resources.host.disk?.freeBytes() ?? null;
  return {
    ...(freeBytes === null ? {} : { diskFreeBytes: roundFreeBytes(freeBytes) }),
    ...(resources.host.snapshots?.areMissed() ? { snapshotsAreMissed: true } : {}),
    ...(scheduledAtMs === null ? {} : { scheduledAtMs }),
    ...knownPlace(resources),
  };
}

function watchEtcd(resources: ReadOnlyNodeResources, pid: number): Observable<NodeEvent> {
  const { etcd, clock } = resources;
  if (pid === 0) return NEVER;
  if (etcd?.pid !== pid)
    return throwError(() => new Error(`e2d is not supervising process ${pid}`));
  return merge(
    from(etcd.exited).pipe(
      map(({ reason }): NodeEvent => ({ type: 'etcd.exited', atMs: clock.nowMs(), reason })),
    ),
    NEVER,
  );
}
