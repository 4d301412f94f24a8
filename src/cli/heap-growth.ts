import { setFlagsFromString } from 'node:v8';

/**
 * V8 sizes its heap for the whole machine. It lets garbage grow to several times the live data, and
 * the young generation alone can take over 100 MB. It reads these options at each
 * collection, so they work in a running process. Once any option has changed, V8 rejects the
 * build's code cache, and code loads more slowly.
 */
export function limitHeapGrowth(percent = 50): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
  setFlagsFromString('--semi-space-growth-factor=1');
}

/** For a command whose live data can be most of a gigabyte. */
export function minimizeHeapGrowth(): void {
  limitHeapGrowth(20);
}
