import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** The released commits, newest first. */
export const releases = [
  'f56dfbdd4',
  'def9c09b5',
  'b13c2c379',
  'd58f1403',
  '1e7bd644',
  '3c31f5e0',
  'e8a18a6',
] as const;

/** These have continuous backup, control files and e2db. */
export const releasesAfterFirst = releases.slice(0, releases.indexOf('e8a18a6'));

/** These have bundles, merged segments and event logs of format 2. */
export const releasesSince020 = releases.slice(0, releases.indexOf('3c31f5e0'));

/** These have `e2d backup` and the Helm chart. */
export const releasesSince030 = releases.slice(0, releases.indexOf('1e7bd644'));

/** These have alive records, resume points and stored etcd checksums. */
export const releasesSince040 = releases.slice(0, releases.indexOf('d58f1403'));

/** These have digests, verification records, recovery claims and the chart for `e2d backup`. */
export const releasesSince050 = releases.slice(0, releases.indexOf('b13c2c379'));

/** These have snapshots of format 2, and records of verdicts, forks, keys, rollbacks and members. */
export const releasesSince060 = releases.slice(0, releases.indexOf('def9c09b5'));

export const fixturesDirectory = resolve(import.meta.dirname, '../../fixtures/releases');

export function fixturePath(release: string, name: string): string {
  return join(fixturesDirectory, release, name);
}

export function readFixture(release: string, name: string) {
  return JSON.parse(readFileSync(fixturePath(release, name), 'utf8'));
}

type Archive =
  | 'node'
  | 'store'
  | 'backup-only'
  | 'chart'
  | 'backup-chart'
  | 'shared-store'
  | 'verification'
  | 'recovery'
  | 'records';

/** Unpacks `NAME.tar.gz` into the directory, so that a test never changes the fixture itself. */
export function unpack(
  release: string,
  name: Archive,
  directory: string,
  { exclude }: { exclude?: string } = {},
): string {
  mkdirSync(directory, { recursive: true });
  const archive = fixturePath(release, `${name}.tar.gz`);
  const filter = exclude === undefined ? [] : [`--exclude=${exclude}`];
  execFileSync('tar', ['-xzf', archive, ...filter, '--no-same-owner', '-C', directory]);
  return directory;
}
