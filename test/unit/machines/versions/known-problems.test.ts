import { describe, expect, test } from 'vitest';
import { advisories, endsOfLife } from '../../../../machines/versions/advisories.ts';
import { hazards } from '../../../../machines/versions/hazards.ts';
import {
  avoidableBugsOf,
  blockedBy,
  knownProblemsOf,
  nearestSafeVersion,
} from '../../../../machines/versions/known-problems.ts';
import { readFiles } from '../../../architecture/project-files.ts';

/** The newest patch versions that e2d could install when the tables were written. */
const newestOf = (minor: string) => ({ '3.5': '3.5.33', '3.6': '3.6.14' })[minor] ?? null;

describe('known problems of an etcd version', () => {
  test.each([
    ['3.5.16', 'CVE-2026-33413', '3.5.28'],
    ['3.5.32', 'CVE-2026-73499', '3.5.33'],
    ['3.6.13', 'CVE-2026-73500', '3.6.14'],
    ['3.7.0', 'CVE-2026-73499', '3.7.1'],
    ['3.4.43', 'CVE-2026-44283', '3.4.44'],
  ])('%s has %s, which is fixed in %s', (version, id, mendedIn) => {
    expect(knownProblemsOf(version)).toContainEqual(expect.objectContaining({ id, mendedIn }));
    const later = knownProblemsOf(mendedIn).map((finding) => finding.id);
    expect(later).not.toContain(id);
  });

  test.each([
    ['3.5.2', /may lack writes/],
    ['3.5.4', /single-member cluster may lose a write/],
    ['3.5.30', /wrongly show it as a voter/],
    ['3.5.29', /while another one is down/],
    ['3.6.4', /defragmentation corrupts/],
    ['3.4.37', /defragmentation corrupts/],
    ['3.4.41', /may serve stale reads/],
    ['3.4.45', /wrongly show it as a voter/],
    ['3.6.3', /fail to restart/],
    ['3.5.12', /slow watcher/],
    ['3.4.31', /revision of a member may decrease/],
    ['3.5.15', /compacts at the revision/],
    ['3.5.17', /starts at the compaction revision/],
    ['3.4.45', /end of life on 2026-06-01, and gets no bug or security fixes/],
  ])('in %s: %s', (version, sentence) => {
    const messages = knownProblemsOf(version).map((finding) => finding.sentence);
    expect(messages).toContainEqual(expect.stringMatching(sentence));
  });

  test.each([
    [/only a part of a transaction/, '3.5.16', '3.5.17'],
    [/lease was revoked/, '3.5.22', '3.5.23'],
    [/lease was revoked/, '3.6.4', '3.6.5'],
    [/future revision/, '3.5.21', '3.5.22'],
    [/future revision/, '3.6.1', '3.6.2'],
    [/old database file/, '3.5.36', '3.5.37'],
    [/old database file/, '3.6.17', '3.6.18'],
    [/old database file/, '3.7.4', '3.7.5'],
    [/empty range end/, '3.5.36', '3.5.37'],
    [/empty range end/, '3.6.17', '3.6.18'],
    [/empty range end/, '3.7.4', '3.7.5'],
    [/v2 entry/, '3.7.3', '3.7.4'],
  ])('%s is listed for %s, but not for %s', (pattern, affected, fixed) => {
    const isListed = (version: string) =>
      [...knownProblemsOf(version), ...avoidableBugsOf(version)].some(({ sentence }) =>
        pattern.test(sentence),
      );
    expect([isListed(affected), isListed(fixed)]).toEqual([true, false]);
  });

  test('exclude those that e2d works around automatically', () => {
    const workarounds = hazards.filter(({ answer }) => answer === 'detours');
    expect(workarounds.length).toBeGreaterThan(0);
    expect(knownProblemsOf('3.5.33')).toEqual([]);
    expect(knownProblemsOf('3.6.14')).toEqual([]);
  });

  test.each([
    ['3.5.16', '3.5.33'],
    ['3.6.4', '3.6.14'],
    ['3.4.45', '3.5.33'],
    ['3.7.0', null],
  ])('in %s are fixed by upgrading to %s', (version, expected) => {
    expect(nearestSafeVersion(version, newestOf)).toBe(expected);
  });
});

test.each([
  ['defragmentation', ['3.5.22', '3.5.33'], '3.5.22'],
  ['defragmentation', ['3.5.23', '3.6.5'], null],
  ['defragmentation', ['3.4.37'], '3.4.37'],
  ['defragmentation', ['3.4.38'], null],
  ['learner', ['3.4.45'], '3.4.45'],
  ['learner', ['3.6.11'], '3.6.11'],
  ['learner', ['3.6.12', '3.5.31'], null],
  ['membership', ['3.4.45'], '3.4.45'],
  ['membership', ['3.6.11'], null],
  ['rebuild', ['3.5.16'], null],
] as const)('S23: %s with etcd %j is blocked for %s', (operation, versions, expected) => {
  expect(blockedBy(operation, versions)?.version ?? null).toBe(expected);
});

test('S23: etcd is never started with --force-new-cluster', () => {
  const mentioning = readFiles(/^src\/.*\.ts$/).filter(({ text }) =>
    text.includes('force-new-cluster'),
  );
  expect(mentioning.map(({ path }) => path)).toEqual([
    // These two read the settings of an etcd that is being adopted.
    'src/adapters/etcd/flags/effective-settings.ts',
    'src/adapters/etcd/flags/known-flags.ts',
    // This rejects the flag when an operator passes it.
    'src/base/config/extra-arguments.ts',
    // This and the last two refuse to restore an unmanaged member that is configured with it.
    'src/cli/restore/unmanaged/steps.ts',
    // These two drop it from an adopted etcd, in the plan and in the fallback.
    'src/cluster/adoption/differences.ts',
    'src/cluster/adoption/first-restart.ts',
    'src/cluster/unmanaged-restore/carry-out.ts',
    'src/cluster/unmanaged-restore/member.ts',
  ]);
});

test('every known problem names its sources', () => {
  const sources = [
    ...hazards.flatMap((hazard) => hazard.sources),
    ...[...advisories, ...endsOfLife].map(({ source }) => source),
  ];
  for (const source of sources) expect(new URL(source).protocol).toBe('https:');
  expect(hazards.every((hazard) => hazard.sources.length > 0)).toBe(true);
});
