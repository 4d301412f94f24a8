import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { testedE2d } from './test-node.ts';

const project = resolve(import.meta.dirname, '../..');

/** Simulates a later version of e2d, which adds a field to everything that it writes. */
export const laterE2d: readonly string[] = [
  'env',
  `NODE_OPTIONS=--import=${join(import.meta.dirname, 'later-e2d-hook.mjs')}`,
  ...testedE2d,
];

/** The first release. */
const earlierCommit = 'e8a18a6e0faab0cb9f719b058e8304f3bf50ae4b';

/** Checks whether the git history includes the first release. */
export function hasFirstReleaseCommit(): boolean {
  return spawnSync('git', ['cat-file', '-e', earlierCommit], { cwd: project }).status === 0;
}

/** Builds the first release in a directory, with the current packages. */
export function buildEarlierE2d(folder: string): readonly string[] {
  const archive = execFileSync('git', ['archive', earlierCommit], {
    cwd: project,
    maxBuffer: 2 ** 30,
  });
  execFileSync('tar', ['-x', '-C', folder], { input: archive });
  symlinkSync(join(project, 'node_modules'), join(folder, 'node_modules'));
  // Skip type checking, because that version imports packages that are no longer installed.
  spawnSync(join(project, 'node_modules/.bin/tsc'), ['--project', folder, '--noCheck']);
  return [process.execPath, join(folder, 'dist/src/cli/main.js')];
}
