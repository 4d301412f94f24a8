import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { minorOf } from '../../../../machines/versions/version-conflicts.ts';
import { knownFlags } from '../../../../src/adapters/etcd/flags/known-flags.ts';
import { extraArgumentProblems } from '../../../../src/base/config/extra-arguments.ts';
import { flagRules } from '../../../../src/cluster/local-member/flag-problems.ts';
import { cacheDir, etcdVersions } from '../../../support/etcd-versions.ts';

const page = readFileSync(
  join(import.meta.dirname, '../../../../docs/reference/etcd-flags.md'),
  'utf8',
);

/** Returns the names in the first column of a section's table. */
function listedUnder(heading: string): readonly string[] {
  const section = page.split(/^## /m).find((one) => one.startsWith(`${heading}\n`)) ?? '';
  const cells = [...section.matchAll(/^\| (`[^|]+)\|/gm)].map(([, cell]) => cell).join();
  return [...cells.matchAll(/`([^`]+)`/g)].map(([, name = '']) => name);
}

const refused = listedUnder('Refused flags');
const warned = listedUnder('Flags with a warning');
const listed = [
  ...[...refused, ...warned],
  ...listedUnder('Flags that e2d adapts to'),
  ...listedUnder('Flags that do not affect e2d'),
];

/** etcd logs only the first 100 warnings of a kind in each second. */
const namesPerRun = 90;

/**
 * Asks a binary which flags it has. Its help is written by hand, and has both too few and too many.
 * So etcd gets a variable for every name that could be a flag, and reports those that are none. The
 * invalid value then makes it exit.
 */
function flagsOf(binary: string, help: string): readonly string[] {
  const matches = [
    ...help.matchAll(/ --([a-z][a-z0-9-]+)/g),
    ...readFileSync(binary, 'latin1').matchAll(/json:"([a-z]+(?:-[a-z0-9]+)+)[",]/g),
  ];
  const names = [...matches.map(([, name = '']) => name), ...knownFlags(null).keys(), ...listed];
  const rest = [...new Set(names)].filter((name) => name !== 'config-file');
  const variableOf = (name: string) => `ETCD_${name.toUpperCase().replaceAll('-', '_')}`;
  const flags = ['config-file'];
  while (rest.length > 0) {
    const some = rest.splice(0, namesPerRun);
    const env = Object.fromEntries([...some, 'max-txn-ops'].map((one) => [variableOf(one), '%']));
    const { stderr } = spawnSync(binary, { env, cwd: tmpdir(), encoding: 'utf8', timeout: 60_000 });
    expect(stderr).toContain('failed to verify flags');
    const unknown = stderr.match(/(?<=unrecognized environment variable.*")ETCD_\w+(?==)/g) ?? [];
    flags.push(...some.filter((one) => !unknown.some((name) => name === variableOf(one))));
  }
  return flags;
}

test('every flag and feature gate of etcd 3.5, 3.6 and 3.7 has a verdict', () => {
  const versions = etcdVersions.filter((version) => minorOf(version) !== '3.4');
  expect(versions.map(minorOf)).toEqual(expect.arrayContaining(['3.5', '3.6', '3.7']));
  const [flags, gates] = [new Set<string>(), new Set<string>()];
  for (const version of versions) {
    const binary = join(cacheDir, version, 'etcd');
    const { stdout, stderr } = spawnSync(binary, ['--help'], { encoding: 'utf8' });
    const help = stdout + stderr;
    for (const [, gate = ''] of help.matchAll(/^ +(\w+)=true\|false/gm)) gates.add(gate);
    const own = flagsOf(binary, help);
    for (const flag of own) flags.add(flag);
    // An adoption would drop a variable that e2d does not know.
    const unknown = own.filter((flag) => !knownFlags(version).has(flag));
    expect(unknown.sort(), version).toEqual(['config-file', 'version']);
  }
  expect(listed.toSorted()).toEqual([...flags].sort());
  expect(listedUnder('Feature gates').toSorted()).toEqual([...gates].sort());
});

test('e2d refuses, and warns about, the flags that the list says', () => {
  const isRefused = (flag: string) => extraArgumentProblems([`--${flag}=x`]).length > 0;
  expect(listed.filter(isRefused)).toEqual(refused);
  // Status warns about v2 data whenever the v2 API answers.
  const withRule = new Set([...flagRules.map(({ flag }) => flag), 'enable-v2']);
  expect(warned.toSorted()).toEqual([...withRule].sort());
});
