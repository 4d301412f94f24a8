import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { regenerate } from './transcript.ts';

const directory = join(import.meta.dirname, 'transcripts');
const names = readdirSync(directory).filter((name) => name.endsWith('.txt'));

test.each(names)('S26: the planner answers as %s shows', async (name) => {
  const path = join(directory, name);
  await expect(await regenerate(readFileSync(path, 'utf8'))).toMatchFileSnapshot(path);
});
