import { setFlagsFromString } from 'node:v8';
import type { Invocation } from '../command.ts';
import { limitHeapGrowth } from '../heap-growth.ts';

/** Runs `e2d backup` with a small heap. This comes first, because loading code grows the heap. */
export async function run(invocation: Invocation): Promise<number> {
  if (invocation.terminal.ownsProcess) {
    limitHeapGrowth();
    setFlagsFromString('--semi-space-growth-factor=1');
  }
  return (await import('./backup.ts')).run(invocation);
}
