import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { LoopbackBlock } from '../../support/loopback.ts';

// Without a reservation, two sets of this size would share an address in 99.9% of the runs.
const count = 700;

test('no block is given out twice, not even to another process', () => {
  const own = Array.from({ length: count }, () => new LoopbackBlock().next());
  const program = `
    const { LoopbackBlock } = await import(process.argv[1]);
    for (let drawn = 0; drawn < ${count}; drawn++) console.log(new LoopbackBlock().next());`;
  const module = new URL('../../support/loopback.ts', import.meta.url).href;
  const args = ['--import', 'tsx', '--input-type=module', '--eval', program, module];
  const other = execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 });
  expect(new Set([...own, ...other.trim().split('\n')]).size).toBe(2 * count);
});
