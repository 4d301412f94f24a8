import { VirtualTimeScheduler } from 'rxjs';
import { describe, expect, test } from 'vitest';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import type { NodeResources } from '../../../../src/cluster/shared/resources.ts';
import { createObservers } from '../../../../src/node/observers.ts';

/** Observes an event loop for ten seconds. After five, the loop stalls for `stallMs`. */
function observeStall(stallMs: number) {
  const scheduler = new VirtualTimeScheduler(undefined, 10_000);
  const lateMs = () => (scheduler.frame > 5_000 ? stallMs : 0);
  const delays: number[] = [];
  const events: NodeEvent[] = [];
  const resources: Pick<NodeResources, 'clock' | 'scheduler' | 'gossip' | 'loopDelayMs'> = {
    scheduler,
    loopDelayMs: 0,
    clock: {
      nowMs: () => scheduler.frame + lateMs(),
      wallTime: () => new Date(0),
      setTimeout: () => null,
      clearTimeout: () => undefined,
    },
    gossip: { setLocalDelay: (delayMs: number) => delays.push(delayMs) } as never,
  };
  const subscription = createObservers(resources as NodeResources)
    .observeLoop(null)
    .subscribe((event) => events.push(event));
  scheduler.flush();
  subscription.unsubscribe();
  return { events, delays, totalMs: resources.loopDelayMs };
}

describe('the event loop (S17)', () => {
  test('a stalled event loop is reported with its duration', () => {
    expect(observeStall(4_000).events).toEqual([
      { type: 'loop.delayed', atMs: 10_000, delayMs: 4_000 },
    ]);
  });

  test('a short delay is not reported as a stall', () => {
    expect(observeStall(1_000).events).toEqual([]);
  });

  test('gossip hears of every delay, and of its end', () => {
    const { delays, totalMs } = observeStall(600);
    expect(totalMs).toBe(600);
    expect(delays).toHaveLength(10);
    expect(delays.filter((delayMs) => delayMs > 0)).toEqual([600]);
    expect(delays.at(-1)).toBe(0);
  });
});
