import type { WireLimits } from './wire/wire-limits.ts';

const MEBI = 1024 * 1024;

/**
 * The limits on what one stream can make us hold. They are far above any real pool's state, and low
 * enough that as many hostile streams as are served at once cannot exhaust the machine.
 */
export const STREAM_LIMITS: Partial<WireLimits> = {
  streamBytes: 4 * MEBI,
  streamInflatedBytes: 4 * MEBI,
  userStateBytes: 2 * MEBI,
};
