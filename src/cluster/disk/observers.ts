import { distinctUntilChanged, from, map, type Observable, of, switchMap } from 'rxjs';
import type { NodeEvent } from '../../../machines/node/events.ts';
import { repeatProbe$ } from '../../adapters/etcd/probes/repeat-probe.ts';
import { knownPlace, type NodeResources } from '../shared/resources.ts';
import type { ReadOnlyDiskHost } from './host.ts';
import { withCheck$ } from './with-data-check.ts';

const hostCheckIntervalMs = 1_000;

/**
 * Checks the disks repeatedly, because a disk may be mounted late or be repaired. `isRejected`
 * means that etcd has rejected the data, which is then checked in full.
 */
export function surveyHost(
  resources: NodeResources<ReadOnlyDiskHost>,
  isRejected: boolean,
): Observable<NodeEvent> {
  const { host, clock, scheduler } = resources;
  const check = () =>
    from(host.inspectData()).pipe(map((hostCheck) => ({ ...hostCheck, ...knownPlace(resources) })));
  return repeatProbe$({ everyMs$: of(hostCheckIntervalMs), scheduler }, check).pipe(
    distinctUntilChanged((a, b) => JSON.stringify(a) === JSON.stringify(b)),
    switchMap((hostCheck) => withCheck$(hostCheck, resources, isRejected)),
    map((hostCheck) => ({ type: 'host.surveyed', atMs: clock.nowMs(), survey: hostCheck })),
  );
}
