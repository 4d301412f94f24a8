import { performance } from 'node:perf_hooks';
import { EtcdError } from './etcd-error.ts';

const maxAttempts = 4;
/** The share of a call's time in which the event loop ran, or waited for a CPU. */
const busyShare = 0.5;

/**
 * S17: repeats a read that timed out while this process was too busy to send it or to see the
 * answer. Such a timeout says nothing about etcd.
 */
export async function repeatIfBusy<T>(read: (attempt: number) => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    const before = performance.eventLoopUtilization();
    try {
      return await read(attempt);
    } catch (error) {
      const isTimeout = error instanceof EtcdError && ['deadline', 'no-login'].includes(error.code);
      const wasBusy = performance.eventLoopUtilization(before).utilization > busyShare;
      if (!isTimeout || !wasBusy || attempt === maxAttempts) throw error;
    }
  }
}
