import { channel } from 'node:diagnostics_channel';

/** Lets a profiler or a benchmark time a step of a restore, in a node and in a command alike. */
export function traced<T>(
  step: 'download' | 'replay' | 'verification' | 'defragmentation',
  work: Promise<T>,
): Promise<T> {
  channel('e2d.restore').publish({ step, work });
  return work;
}
