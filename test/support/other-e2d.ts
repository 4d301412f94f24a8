import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { bundleProgram } from './bundle-program.ts';
import { testedE2d } from './test-node.ts';

const project = resolve(import.meta.dirname, '../..');

/** Simulates a later version of e2d, which adds a field to everything that it writes. */
export const laterE2d: readonly string[] = [
  'env',
  `NODE_OPTIONS=--import=${join(import.meta.dirname, 'later-e2d-hook.mjs')}`,
  ...testedE2d,
];

/** The first release. */
export const firstReleaseCommit = 'e8a18a6e0faab0cb9f719b058e8304f3bf50ae4b';

/** The first release with continuous backup. */
export const secondReleaseCommit = '3c31f5e0';

/** 0.3.0, the first release with a Helm chart. */
export const firstChartReleaseCommit = 'd58f1403';

/** 0.5.0, which still replays changes in etcd, and cannot read compressed, encrypted snapshots. */
export const lastReplayingCommit = 'def9c09b5';

/** The release that a rollback returns to. */
export const latestReleaseCommit = 'f56dfbdd4';

export function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', commit], { cwd: project }).status === 0;
}

export function extractRelease(commit: string, directory: string): void {
  const archive = execFileSync('git', ['archive', commit, 'src', 'machines', 'package.json'], {
    cwd: project,
    maxBuffer: 2 ** 30,
  });
  execFileSync('tar', ['-x', '-C', directory], { input: archive });
  symlinkSync(join(project, 'node_modules'), join(directory, 'node_modules'));
}

/** Builds a release in a directory, with the current packages. Returns the command that runs it. */
export function buildRelease(commit: string, directory: string): Promise<readonly string[]> {
  extractRelease(commit, directory);
  return bundleProgram(join(directory, 'src/cli/main.ts'), join(directory, 'dist'));
}
