import {
  catchError,
  distinctUntilChanged,
  map,
  mergeMap,
  type Observable,
  of,
  repeat,
  type SchedulerLike,
  startWith,
  takeWhile,
  timer,
} from 'rxjs';
import type { HostCheck } from '../../../machines/disk-facts.ts';
import { abortable$ } from '../../adapters/etcd/probes/repeat-probe.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { DiskHost } from './host.ts';

const firstRetryMs = 1_000;
const maxRetryMs = 60_000;

type Progress = Pick<HostCheck, 'check' | 'checkError'>;

/**
 * Emits a host check at once. If the data is unreadable or etcd has rejected it, emits it again
 * with a full check. That can take minutes, and a cluster with quorum replaces the member
 * meanwhile. A check that fails says nothing about the data (S1), so it is repeated until it
 * succeeds.
 *
 * An old copy is checked too, because no etcd opens it, and status would offer it as intact (S28).
 */
export function withCheck$(
  hostCheck: HostCheck,
  { host, scheduler }: { host: Pick<DiskHost, 'checkData'>; scheduler: SchedulerLike },
  isRejected: boolean,
): Observable<HostCheck> {
  const { data } = hostCheck;
  const checkData = host.checkData?.bind(host);
  const isDamaged = data.kind === 'unreadable' || (data.kind === 'readable' && isRejected);
  if (checkData === undefined || !(isDamaged || isUnusedOldCopy(hostCheck))) return of(hostCheck);
  const retryDelay$ = (failures: number) =>
    timer(Math.min(firstRetryMs * 2 ** (failures - 1), maxRetryMs), scheduler);
  const progress$ = abortable$(checkData).pipe(
    map((check): Progress => ({ check })),
    catchError((error) => of<Progress>({ check: 'failed', checkError: textOf(error) })),
    repeat({ delay: retryDelay$ }),
    takeWhile(({ check }) => check === 'failed', true),
    distinctUntilChanged((before, after) => before.checkError === after.checkError),
  );
  if (!isDamaged) {
    return progress$.pipe(
      mergeMap(({ check }): readonly HostCheck[] =>
        typeof check === 'object' && check.damaged === 'database'
          ? [{ ...hostCheck, data: { kind: 'unreadable', problem: check.problem }, check }]
          : [],
      ),
      startWith(hostCheck),
    );
  }
  return progress$.pipe(
    startWith<Progress>({ check: 'pending' }),
    map((progress) => ({ ...hostCheck, ...progress })),
  );
}

function isUnusedOldCopy({ data, occupied }: HostCheck): boolean {
  return data.kind === 'readable' && data.reached !== undefined && !occupied;
}
