import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { TestNode } from './test-node.ts';
import { waitUntil } from './wait-until.ts';

/** The key that a client writes and `spoil` corrupts. */
export const corruptibleEntry = { key: 'precious', value: 'right '.repeat(20) };

/** Corrupts a value in the database of a stopped member, by writing to the file. */
export async function corruptValue(node: TestNode): Promise<void> {
  const file = join(node.dataDir, 'member', 'snap', 'db');
  const database = await readFile(file);
  const original = Buffer.from(corruptibleEntry.value);
  let count = 0;
  for (let at = database.indexOf(original); at >= 0; at = database.indexOf(original)) {
    database.write('wrong', at);
    count += 1;
  }
  expect(count).toBeGreaterThan(0);
  await writeFile(file, database);
}

/** The same as a bad disk would do it, which leaves the time of the file unchanged. */
export async function corruptValueSilently(node: TestNode): Promise<void> {
  const file = join(node.dataDir, 'member', 'snap', 'db');
  const times = join(node.dataDir, '..', 'times-of-database');
  // Node.js cannot set a time to the nanosecond.
  execFileSync('touch', ['-r', file, times]);
  await corruptValue(node);
  execFileSync('touch', ['-r', times, file]);
}

/** Tells whether the node's etcd was started with its initial corruption check. */
export async function comparesAtStart(node: TestNode): Promise<boolean> {
  const pid = await waitUntil(async () => (await node.report()).etcd.pid, {
    what: `etcd runs on ${node.name}`,
    withinMs: 30_000,
  });
  return /initial-?corrupt-?check=true/i.test(await readFile(`/proc/${pid}/cmdline`, 'utf8'));
}
