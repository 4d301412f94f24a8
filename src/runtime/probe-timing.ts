import type { NodeSight } from './resources.ts';

export const probeTimeoutMs = 1_000;

/** The timeout and the time source that all probes of etcd share. */
export function probeTiming({ clock, scheduler }: NodeSight) {
  return { timeoutMs: probeTimeoutMs, scheduler, now: () => clock.nowMs() };
}
