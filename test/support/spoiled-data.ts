import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { TestNode } from './test-node.ts';

/** The key that a client writes and `spoil` corrupts. */
export const corruptibleEntry = { key: 'precious', value: 'right '.repeat(20) };

/** Corrupts a value in the database of a stopped member, as a bad disk would. */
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
