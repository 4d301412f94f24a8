import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { childEnvironment, testedE2d } from '../test/support/test-node.ts';

export type Use = Readonly<Record<'peakMb' | 'cpuS' | 'wallS' | 'silenceS', number>>;

/** Runs e2d without a terminal. A silence is a time without output on standard error. */
export async function measureCommand(
  command: readonly string[],
): Promise<Use & { readonly stdout: string }> {
  const [node = '', ...main] = testedE2d;
  const preload = ['--require', join(import.meta.dirname, 'report-use.cjs')];
  const startedAtMs = performance.now();
  const child = spawn(node, [...preload, ...main, ...command], {
    env: childEnvironment(),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [stderr, lastMs, silenceMs] = ['', startedAtMs, 0];
  child.stderr.on('data', (chunk) => {
    silenceMs = Math.max(silenceMs, performance.now() - lastMs);
    lastMs = performance.now();
    stderr += chunk;
    process.stderr.write(chunk);
  });
  const [stdout, [code]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  if (code !== 0) throw new Error(`e2d exited with ${code}.`);
  return {
    ...JSON.parse(stderr.trim().split('\n').at(-1) ?? ''),
    stdout,
    wallS: (performance.now() - startedAtMs) / 1_000,
    silenceS: silenceMs / 1_000,
  };
}
