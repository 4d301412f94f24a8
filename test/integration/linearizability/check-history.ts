import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { testCacheHome } from '../../support/isolation.ts';
import type { History } from './history.ts';

const run = promisify(execFile);
const sourceDir = join(import.meta.dirname, 'checker');

export interface Violation {
  readonly kind: string;
  readonly message: string;
}

let checker: Promise<string> | undefined;

/** Returns the path of the checker binary. It is built once for each version of its source. */
export function buildChecker(): Promise<string> {
  checker ??= build();
  return checker;
}

async function build(): Promise<string> {
  const hash = createHash('sha256');
  for (const file of (await readdir(sourceDir)).sort()) {
    hash.update(file).update(await readFile(join(sourceDir, file)));
  }
  const cache = join(testCacheHome(), 'history-checker');
  const binary = join(cache, `checker-${hash.digest('hex').slice(0, 16)}`);
  if (existsSync(binary)) return binary;
  await mkdir(cache, { recursive: true });
  const env = {
    ...process.env,
    GOPATH: join(cache, 'go'),
    GOMODCACHE: join(cache, 'go', 'modules'),
    GOCACHE: join(cache, 'go', 'build'),
    GOFLAGS: '-buildvcs=false -modcacherw',
    GOWORK: 'off',
    CGO_ENABLED: '0',
  };
  // Another test file may be building at the same time, so the binary appears atomically.
  const partial = `${binary}.${process.pid}`;
  await run('go', ['build', '-o', partial, '.'], { cwd: sourceDir, env }).catch((cause) => {
    const reason =
      cause.code === 'ENOENT'
        ? 'Go is not on the PATH. Install Go 1.27 or later, for example with .ci/install-go.'
        : cause.message;
    throw new Error(`Cannot build the history checker: ${reason}`, { cause });
  });
  await rename(partial, binary);
  return binary;
}

async function save(history: History): Promise<{ dir: string; file: string }> {
  const dir = await mkdtemp(join(tmpdir(), 'e2d-history-'));
  const file = join(dir, 'history.json');
  await writeFile(file, JSON.stringify(history));
  return { dir, file };
}

async function checkFile(file: string, timeout: string): Promise<Violation[]> {
  const args = ['-timeout', timeout, file];
  const { stdout } = await run(await buildChecker(), args, { maxBuffer: 2 ** 28 }).catch(
    (error) => {
      if (error.code === 1) return error;
      throw error;
    },
  );
  return JSON.parse(stdout);
}

/** Returns the kinds of violation in a history, sorted. Leaves no files behind. */
export async function violationKinds(history: History, timeout = '1m'): Promise<string[]> {
  const { dir, file } = await save(history);
  try {
    const violations = await checkFile(file, timeout);
    return [...new Set(violations.map(({ kind }) => kind))].sort();
  } finally {
    await rm(dir, { recursive: true });
  }
}

/** Throws unless the checker accepts the history. A rejected history stays on disk. */
export async function assertValidHistory(history: History, timeout = '1m'): Promise<void> {
  const { dir, file } = await save(history);
  const violations = await checkFile(file, timeout);
  if (violations.length === 0) return rm(dir, { recursive: true });
  const lines = [
    `The history failed the check. Violations: ${violations.length}`,
    ...violations.slice(0, 20).map(({ kind, message }) => `  ${kind}: ${message}`),
    `History: ${file}`,
    `To check it again, run: ${await buildChecker()} ${file}`,
  ];
  throw new Error(lines.join('\n'));
}
