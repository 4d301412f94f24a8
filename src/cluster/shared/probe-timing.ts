import type { NodeResources } from './resources.ts';

export const probeTimeoutMs = 1_000;

/** The timeout and the time source that all probes of etcd share. */
export function probeTiming({ clock, scheduler }: NodeResources) {
  return { timeoutMs: probeTimeoutMs, scheduler, now: () => clock.nowMs() };
}
