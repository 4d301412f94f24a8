import { map, NEVER, type Observable } from 'rxjs';
import type { NodeEvent } from '../../machines/node/events.ts';
import type { ReadOnlyNodeResources } from '../runtime/resources.ts';

export function observeCertificates({ host, clock }: ReadOnlyNodeResources): Observable<NodeEvent> {
  const readings$ = host.certificates?.readings$() ?? NEVER;
  return readings$.pipe(
    map((reading) => ({ type: 'certificates.read', atMs: clock.nowMs(), reading })),
  );
}
