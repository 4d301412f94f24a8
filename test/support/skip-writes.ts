import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { readDatabaseEnd } from '../../src/adapters/etcd/data-dir/database-end.ts';
import type { TestNode } from './test-node.ts';
import { waitUntil } from './wait-until.ts';

const indexKey = 'consistent_index';

/**
 * Recreates https://github.com/etcd-io/etcd/issues/13766: a follower restarts with a database that
 * counts these keys as applied, but lacks them. `write` puts one key through another member.
 */
export async function skipWrites(
  node: TestNode,
  keys: readonly string[],
  write: (key: string) => Promise<unknown>,
): Promise<void> {
  const path = join(node.dataDir, 'member', 'snap', 'db');
  node.freeze();
  const earlier = await readFile(path).finally(() => node.thaw());
  for (const key of keys) await write(key);
  await waitUntil(async () => (await readFile(path)).includes(keys.at(-1) ?? ''), {
    what: `${node.name} has written the keys to its database`,
    withinMs: 20_000,
  });
  await node.stop();
  const { index } = await readDatabaseEnd(path);
  // bbolt stores a value right after its key, and has no checksum for these pages.
  for (let at = earlier.indexOf(indexKey); at >= 0; at = earlier.indexOf(indexKey, at + 1))
    earlier.writeBigUInt64BE(BigInt(index), at + indexKey.length);
  await writeFile(path, earlier);
  expect(await readDatabaseEnd(path)).toMatchObject({ index });
  node.start();
}
