import {
  distinctUntilChanged,
  EMPTY,
  exhaustMap,
  filter,
  finalize,
  from,
  ignoreElements,
  map,
  merge,
  NEVER,
  type Observable,
  share,
  switchMap,
  tap,
  throwError,
} from 'rxjs';
import { roundDatabaseBytes } from '../../../machines/database-time.ts';
import { roundFreeBytes } from '../../../machines/defrag/disk-space.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { OwnProbe } from '../../../machines/probe-facts.ts';
import { isNodeOfMember } from '../../../machines/quorum.ts';
import { probeOwn$, type TimedProbe } from '../../adapters/etcd/probes/probe-local-etcd.ts';
import { watchClusterKeys$ } from '../../adapters/etcd/probes/watch-cluster-keys.ts';
import type { ReadOnlySnapshotHost } from '../backup/host.ts';
import type { ReadOnlyDiskHost } from '../disk/host.ts';
import type { Observers } from '../shared/effects.ts';
import { probeTiming } from '../shared/probe-timing.ts';
import { knownPlace, type NodeResources } from '../shared/resources.ts';
import { dataVerdicts } from './data-verdict.ts';
import type { EtcdHost } from './host.ts';

type Resources = NodeResources<
  ReadOnlyDiskHost & ReadOnlySnapshotHost & Pick<EtcdHost, 'lockedDatabase'>
>;

export function memberObservers(resources: Resources) {
  return {
    observeEtcd: () => observeEtcd(resources),
    watchEtcd: ({ pid }) => watchEtcd(resources, pid),
  } satisfies Partial<Observers>;
}

function observeEtcd(resources: Resources): Observable<NodeEvent> {
  const stopped = new AbortController();
  const dataVerdictFor = dataVerdicts(resources, stopped.signal);
  const copyCheckFor = copyChecks(resources, stopped.signal);
  const { own: localEtcd, config, scheduler, probeNow$: now$ } = resources;
  const probes$ = resources.ownEveryMs$.pipe(
    distinctUntilChanged(),
    switchMap((intervalMs) =>
      probeOwn$(localEtcd, { ...probeTiming(resources), intervalMs, now$ }),
    ),
    share(),
  );
  // In observe mode nothing waits for e2d, so it only polls and starts no watch.
  const serves$ = probes$.pipe(
    filter(({ probe }) => probe.linearizable === 'ok' && !config.observes),
  );
  const watching$ = watchClusterKeys$(localEtcd, { serves$, scheduler }).pipe(
    tap(() => now$.next()),
    ignoreElements(),
  );
  return merge(probes$, watching$, watchFiles$(resources, probes$)).pipe(
    // Any node may defragment this member, and the write that records it causes a probe here.
    tap(() => resources.host.disk?.syncDatabase?.()),
    tap(({ probe }) => {
      if ('memberId' in probe.status) resources.hasCorruptAlarm = probe.alarms.includes('corrupt');
    }),
    map(({ atMs, probe }) => ({ atMs, probe: withDatabaseSize(probe, resources.host) })),
    finalize(() => stopped.abort()),
    map(({ atMs, probe }) => ({
      type: 'etcd.probed',
      atMs,
      probe: {
        ...probe,
        ...dataVerdictFor(probe),
        ...copyCheckFor(probe),
        ...hostFacts(resources),
        ...lockFacts(probe, resources),
        ...damageFacts(resources),
      },
    })),
  );
}

/** S38: compares a learner with the backup once, in the background. */
function copyChecks(resources: Resources, signal: AbortSignal) {
  let state: OwnProbe['copyCheck'] | 'due' | 'passed' = 'due';
  return ({ status }: OwnProbe): Pick<OwnProbe, 'copyCheck'> => {
    const { host, own: endpoint, voters, config } = resources;
    if (host.snapshots === null || config.observes) return {};
    if ('learner' in status && !status.learner) state = 'passed';
    const hasLeader = 'leaderId' in status && voters.some(({ id }) => id === status.leaderId);
    if (state === 'due' && hasLeader) {
      state = 'pending';
      void host.snapshots.isDamagedCopy({ endpoint, voters, signal }).then((isDamaged) => {
        if (state === 'pending') state = isDamaged ? 'damaged' : 'passed';
        if (!signal.aborted) resources.probeNow$.next();
      });
    }
    if (state === 'passed' || (state === 'due' && !('learner' in status))) return {};
    return { copyCheck: state === 'damaged' ? state : 'pending' };
  };
}

/** Checks etcd's files only after it has answered, because a new member has none at first. */
function watchFiles$(
  resources: NodeResources<ReadOnlyDiskHost>,
  probes$: Observable<TimedProbe>,
): Observable<never> {
  return probes$.pipe(
    filter(({ probe }) => 'memberId' in probe.status),
    // S1: a disk that cannot be read changes nothing.
    exhaustMap(() => resources.host.lacksFiles?.().catch(() => null) ?? EMPTY),
    tap((lacksFiles) => {
      if (lacksFiles === null || lacksFiles === (resources.lacksFiles ?? false)) return;
      resources.lacksFiles = lacksFiles;
      resources.probeNow$.next();
    }),
    finalize(() => {
      resources.lacksFiles = false;
    }),
    ignoreElements(),
  );
}

function withDatabaseSize(probe: OwnProbe, { disk }: ReadOnlyDiskHost): OwnProbe {
  if (disk?.databaseBytes === undefined) return probe;
  const { status } = probe;
  const bytes = 'dbSizeBytes' in status ? status.dbSizeBytes : disk.databaseBytes();
  const databaseBytes = roundDatabaseBytes(bytes);
  return databaseBytes === 0 ? probe : { ...probe, databaseBytes };
}

function lockFacts({ status }: OwnProbe, { etcd, host }: Resources): Partial<OwnProbe> {
  const lockedDatabase = etcd && 'code' in status && host.lockedDatabase?.(etcd.pid);
  return lockedDatabase ? { lockedDatabase } : {};
}

function damageFacts({ host, voters, belonging, config }: Resources): Partial<OwnProbe> {
  const damaged = host.snapshots?.damagedAmong(voters, belonging) ?? [];
  const own = { peerUrl: config.urls.peerAdvertise, clientUrl: config.urls.clientAdvertise };
  return damaged.some((member) => isNodeOfMember(own, member)) ? { isDamaged: true } : {};
}

/** The fields of a probe that come from the host and not from etcd. */
function hostFacts(resources: Resources): Partial<OwnProbe> {
  const scheduledAtMs = resources.host.snapshots?.scheduledAtMs() ?? null;
  const aliveRecordsDue = resources.host.snapshots?.aliveRecordsDue();
  const missingSnapshotId = resources.host.snapshots?.missingSnapshotId();
  const freeBytes = resources.host.disk?.freeBytes() ?? null;
  return {
    ...(freeBytes === null ? {} : { diskFreeBytes: roundFreeBytes(freeBytes) }),
    ...(resources.host.snapshots?.areMissed() ? { snapshotsAreMissed: true } : {}),
    ...(resources.host.snapshots?.isUploading() ? { uploadsSnapshot: true } : {}),
    ...(resources.host.snapshots?.restoreTestIsLate() ? { restoreTestIsLate: true } : {}),
    ...(scheduledAtMs === null ? {} : { scheduledAtMs }),
    ...(aliveRecordsDue && { aliveRecordsDue }),
    ...(missingSnapshotId && { missingSnapshotId }),
    ...knownPlace(resources),
  };
}

function watchEtcd(resources: Resources, pid: number): Observable<NodeEvent> {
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
