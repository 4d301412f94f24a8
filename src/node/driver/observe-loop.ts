import { EMPTY, interval, map, type Observable, of, pairwise, startWith, switchMap } from 'rxjs';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { NodeResources } from '../../cluster/shared/resources.ts';

const loopTickMs = 1_000;
/** Load can delay a timer by this much. A longer delay means that the process was paused. */
const loopDelayMaxMs = 1_000;

/** S17: a late timer shows that this process was paused, and so could not observe its peers. */
export function observeLoop(resources: NodeResources): Observable<NodeEvent> {
  const { clock, scheduler } = resources;
  return interval(loopTickMs, scheduler).pipe(
    map(() => clock.nowMs()),
    startWith(clock.nowMs()),
    pairwise(),
    map(([before, now]) => ({ now, delayMs: Math.max(0, now - before - loopTickMs) })),
    switchMap(({ now, delayMs }) => {
      resources.loopDelayMs += delayMs;
      resources.gossip?.setLocalDelay(delayMs);
      return delayMs > loopDelayMaxMs
        ? of<NodeEvent>({ type: 'loop.delayed', atMs: now, delayMs: Math.round(delayMs) })
        : EMPTY;
    }),
  );
}
