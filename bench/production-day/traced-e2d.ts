import { execFile } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { z } from 'zod';
import { largest } from '../../machines/plain-data.ts';
import type { ClientFiles } from '../../test/support/client-access.ts';
import { childEnvironment, testedE2d } from '../../test/support/test-node.ts';
import { withinMs } from '../plain-cluster.ts';
import { readJsonLines } from './results.ts';

const traceFile = () => join(tmpdir(), 'trace.jsonl');
const entrySchema = z.object({
  pid: z.number(),
  atMs: z.number(),
  name: z.enum(['download', 'replay', 'verification', 'defragmentation', 'memory']),
  value: z.number(),
});

/** Returns the command for e2d. It lifts the tests' limit of one thread for etcd. */
export function tracedE2d(variables: Readonly<Record<string, string>>): readonly string[] {
  const [node = '', ...main] = testedE2d;
  const all = Object.entries({ ...variables, BENCH_TRACE: traceFile() });
  const preload = ['--require', join(import.meta.dirname, 'trace.cjs')];
  return [
    'env',
    '-u',
    'GOMAXPROCS',
    ...all.map((pair) => pair.join('=')),
    node,
    ...preload,
    ...main,
  ];
}

export function clientFlags({ ca, certificate, key }: ClientFiles): readonly string[] {
  return ['--ca-cert', ca, '--client-cert', certificate, '--client-key', key];
}

/** `TestNode.run` would give up after a minute. */
export function runLong(e2d: readonly string[], ...args: readonly string[]) {
  const [program = '', ...rest] = [...e2d, ...args];
  return promisify(execFile)(program, rest, {
    cwd: tmpdir(),
    env: childEnvironment(),
    timeout: withinMs,
  });
}

/** Returns the process that finished last, and those that it followed. Others ran in parallel. */
function criticalPathOf(steps: readonly z.infer<typeof entrySchema>[]): readonly number[] {
  const lastPid = steps.at(-1)?.pid;
  const first = steps.find(({ pid }) => pid === lastPid);
  if (first === undefined) return [];
  const startedAtMs = first.atMs - 1_000 * first.value;
  const later = new Set(steps.filter(({ atMs }) => atMs >= startedAtMs).map(({ pid }) => pid));
  return [first.pid, ...criticalPathOf(steps.filter(({ pid }) => !later.has(pid)))];
}

export function tracedSince(sinceMs: number) {
  const entries = readJsonLines(traceFile())
    .map((line) => entrySchema.parse(line))
    .filter(({ atMs }) => atMs >= sinceMs);
  const pids = criticalPathOf(entries.filter(({ name }) => name !== 'memory'));
  const secondsOf = (step: string) =>
    entries
      .filter(({ name, pid }) => name === step && pids.includes(pid))
      .reduce((sum, { value }) => sum + value, 0);
  return {
    downloadSeconds: secondsOf('download'),
    defragmentationSeconds: secondsOf('defragmentation'),
    replaySeconds: secondsOf('replay'),
    verificationSeconds: secondsOf('verification'),
    commandMb: largest([0, ...entries.map(({ name, value }) => (name === 'memory' ? value : 0))]),
  };
}
