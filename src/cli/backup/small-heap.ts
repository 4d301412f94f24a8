import { setFlagsFromString } from 'node:v8';
import type { Invocation } from '../command.ts';

/**
 * V8 sizes its heap for the whole machine, and lets garbage grow to several times the live data. It
 * reads these options at each collection, so they work in a running process. Buffers count as
 * growth, so a higher percentage saves CPU with large values, but costs 50 MB in every burst.
 */
const heapOptions = ['--semi-space-growth-factor=1', '--heap-growing-percent=50'];

/**
 * Runs `e2d backup` with a small heap. The options must be set before its code is loaded, which
 * grows the heap. This file therefore shares no code with a node, whose bundle would load first.
 */
export async function run(invocation: Invocation): Promise<number> {
  if (invocation.terminal.ownsProcess) for (const option of heapOptions) setFlagsFromString(option);
  return (await import('./backup.ts')).run(invocation);
}
