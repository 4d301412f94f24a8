import { catchError, map, type Observable, of, startWith } from 'rxjs';
import type { HostSurvey } from '../../../machines/disk-facts.ts';
import { abortable$ } from '../../etcd/probes/repeat-probe.ts';
import type { HostSight } from '../host.ts';

/**
 * Emits a survey at once. If the data is unreadable or etcd has rejected it, emits it again with a
 * full check. That can take minutes, and a cluster with quorum replaces the member meanwhile.
 */
export function withCheck$(
  survey: HostSurvey,
  host: Pick<HostSight, 'checkData'>,
  isRejected: boolean,
): Observable<HostSurvey> {
  const { kind } = survey.data;
  const checkData = host.checkData?.bind(host);
  const isNeeded = kind === 'unreadable' || (kind === 'readable' && isRejected);
  if (checkData === undefined || !isNeeded) return of(survey);
  return abortable$(checkData).pipe(
    catchError(() => of('failed' as const)),
    startWith('pending' as const),
    map((check) => ({ ...survey, check })),
  );
}
