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
const firstReleaseCommit = 'e8a18a6e0faab0cb9f719b058e8304f3bf50ae4b';

/** The first release with continuous backup. */
export const secondReleaseCommit = '3c31f5e0';

/** 0.3.0, the first release with a Helm chart. */
export const firstChartReleaseCommit = 'd58f1403';

/** The release that a rollback returns to. */
export const latestReleaseCommit = 'b13c2c379';

/** Checks whether the git history includes the first release. */
export function hasFirstReleaseCommit(): boolean {
  return hasCommit(firstReleaseCommit);
}

export function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', commit], { cwd: project }).status === 0;
}

/** Unpacks a commit in a directory, with the current packages. */
function unpackCommit(commit: string, directory: string, paths: readonly string[] = []): void {
  const archive = execFileSync('git', ['archive', commit, ...paths], {
    cwd: project,
    maxBuffer: 2 ** 30,
  });
  execFileSync('tar', ['-x', '-C', directory], { input: archive });
  symlinkSync(join(project, 'node_modules'), join(directory, 'node_modules'));
}

/** Returns the command that runs a release from its sources, which saves a build. */
export function unpackRelease(commit: string, directory: string): readonly string[] {
  unpackCommit(commit, directory, ['src', 'machines', 'package.json']);
  // The tsx command runs a child process, which would survive a kill.
  const loader = join(project, 'node_modules/tsx/dist/loader.mjs');
  return [process.execPath, '--import', loader, join(directory, 'src/cli/main.ts')];
}

/** Builds the first release in a directory, with the current packages. */
export function buildFirstRelease(directory: string): readonly string[] {
  unpackCommit(firstReleaseCommit, directory);
  // Skip type checking, because that version imports packages that are no longer installed.
  spawnSync(join(project, 'node_modules/.bin/tsc'), ['--project', directory, '--noCheck']);
  return [process.execPath, join(directory, 'dist/src/cli/main.js')];
}
