import { map, NEVER, type Observable } from 'rxjs';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { NodeResources } from '../shared/resources.ts';
import type { ReadOnlyCertificateHost } from './host.ts';

export function observeCertificates({
  host,
  clock,
}: NodeResources<ReadOnlyCertificateHost>): Observable<NodeEvent> {
  const readings$ = host.certificates?.readings$() ?? NEVER;
  return readings$.pipe(
    map((reading) => ({ type: 'certificates.read', atMs: clock.nowMs(), reading })),
  );
}
