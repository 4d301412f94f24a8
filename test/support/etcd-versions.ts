import type { TestContext } from 'vitest';
import { textOf } from '../../src/errors/e2d-error.ts';
import { cacheDirOf } from '../../src/etcd/binaries/cache.ts';
import { locateEtcd } from '../../src/etcd/binaries/locate.ts';

const { E2D_ETCD_BIN_DIR: _, ...env } = process.env;

/** The cache of those who run the tests, which nodes and commands share. */
export const cacheDir = cacheDirOf({ env });

/**
 * Has these versions of etcd be in the cache, or skips the test, and says why. Those that no
 * package or release gives here are built before:
 * `npm run test:matrix -- --obtain-only 3.6.14 3.7.4`.
 */
export async function needEtcd(
  { skip }: Pick<TestContext, 'skip'>,
  ...versions: readonly string[]
): Promise<void> {
  for (const version of versions) {
    const signal = AbortSignal.timeout(90_000);
    const search = { version, env, signal, onProgress: () => undefined };
    const missing = await locateEtcd(search).then(() => null, textOf);
    if (missing === null) continue;
    process.stderr.write(`No test runs etcd ${version}: ${missing}\n`);
    skip(missing);
  }
}
