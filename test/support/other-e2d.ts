import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { testedE2d } from './test-node.ts';

const project = resolve(import.meta.dirname, '../..');

/** The e2d under test as a later version may be: whatever it writes has a field more. */
export const laterE2d: readonly string[] = [
  'env',
  `NODE_OPTIONS=--import=${join(import.meta.dirname, 'later-e2d-hook.mjs')}`,
  ...testedE2d,
];

/** The first release. */
const earlierCommit = 'e8a18a6e0faab0cb9f719b058e8304f3bf50ae4b';

/** Tells whether the history goes back that far. */
export function isEarlierHere(): boolean {
  return spawnSync('git', ['cat-file', '-e', earlierCommit], { cwd: project }).status === 0;
}

/** Builds that version in a folder, with the packages of now. */
export function buildEarlierE2d(folder: string): readonly string[] {
  const archive = execFileSync('git', ['archive', earlierCommit], {
    cwd: project,
    maxBuffer: 2 ** 30,
  });
  execFileSync('tar', ['-x', '-C', folder], { input: archive });
  symlinkSync(join(project, 'node_modules'), join(folder, 'node_modules'));
  // It names packages that are not used any more, and is built all the same.
  spawnSync(join(project, 'node_modules/.bin/tsc'), ['--project', folder, '--noCheck']);
  return [process.execPath, join(folder, 'dist/src/cli/main.js')];
}
