import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { drawScenario } from '../../../src/tools/simulation/draw.ts';
import { runScenario } from '../../../src/tools/simulation/run-scenario.ts';

const run = promisify(execFile);
const program = new URL('../../../dist/src/cli/main.js', import.meta.url).pathname;

test('the built e2d simulate produces the same trace for a seed as the source code', async () => {
  const args = [program, 'simulate', '--seeds', '1', '--from', '7', '--json'];
  const { stdout } = await run(process.execPath, args, { maxBuffer: 64 * 1024 * 1024 });
  const { results } = JSON.parse(stdout) as { results: { seed: number; traceHash: string }[] };
  expect(results.map(({ seed }) => seed)).toEqual([7]);
  for (const { seed, traceHash } of results) {
    expect(traceHash).toBe((await runScenario(drawScenario(seed))).traceHash);
  }
});

test('a coverage file that cannot be written is refused before the first seed', async () => {
  const args = [program, 'simulate', '--coverage', '/nonexistent/coverage.md'];
  await expect(run(process.execPath, args)).rejects.toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringContaining('--coverage cannot be written'),
  });
});

test('--seed runs its seed, and warns about the flags for many seeds', async () => {
  const flags = ['--backup', '--seed', '1', '--seeds', '5', '--coverage', 'coverage.md'];
  const { stdout, stderr } = await run(process.execPath, [program, 'simulate', ...flags]);
  expect(stdout).toContain('Seed 1 passed');
  expect(stderr).toContain('Warning: --seeds has no effect with --seed.\n');
  expect(stderr).toContain('Warning: --coverage has no effect with --seed.\n');
});

test('--pairs runs a range of the matching pairs, and refuses an unknown name', async () => {
  const simulate = (...flags: string[]) => run(process.execPath, [program, 'simulate', ...flags]);
  const { stdout } = await simulate('--pairs', 'backup:save', '--seeds', '1', '--json');
  expect(JSON.parse(stdout)).toMatchObject({
    verdicts: { passed: 1 },
    results: [{ pair: { name: expect.stringMatching(/^backup:.*save/), missed: [] } }],
  });
  await expect(simulate('--pairs', 'one:disk-ful')).rejects.toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringContaining('Did you mean disk-full?'),
  });
});
