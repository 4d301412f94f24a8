import { expect, test } from 'vitest';
import { isUndecided } from '../../../../machines/membership/compare-data-hashes.ts';
import { knownOn } from '../../../../machines/versions/hazards.ts';
import { checksumsOn } from '../../../../src/adapters/etcd/binaries/release-checksums.ts';
import { checkReport, renderCheck } from '../../../../src/cli/etcd/check-report.ts';
import type { MemberView } from '../../../../src/cluster/membership/compare-members.ts';

const newestOf = (minor: string) => ({ '3.5': '3.5.33', '3.6': '3.6.14' })[minor] ?? null;

const now = new Date('2030-01-01T12:00:00Z');
const daysSince = (date: string) => (Date.parse('2030-01-01') - Date.parse(date)) / 86_400_000;

function runCheck(
  members: readonly (readonly [version: string | null, hash: number | null])[],
  {
    kinds = [] as readonly string[],
    status = { snapshots: null } as object | null,
    lowerNames = [] as readonly string[],
  } = {},
) {
  const views = members.map(
    ([version, hash], at): MemberView => ({
      name: `n${at + 1}`,
      clientUrl: null,
      clusterId: 'c1',
      leader: 'n1',
      members: '',
      version,
      hash,
      revision: version === null ? null : 812,
    }),
  );
  const comparison = { revision: 812, members: views, differences: [] };
  const alarms = kinds.map((kind) => ({ memberId: '0', kind }));
  const report = checkReport({ alarms, comparison, lowerNames, status, newestOf });
  return { report, text: renderCheck(report, now) };
}

test('reports no issues for the latest etcd and identical data', () => {
  const { report, text } = runCheck([
    ['3.7.5', 7],
    ['3.7.5', 7],
  ]);
  expect(report.isSound).toBe(true);
  expect(text).toBe(
    [
      'n1 runs etcd 3.7.5: no known issues that need an upgrade.',
      'n2 runs etcd 3.7.5: no known issues that need an upgrade.',
      'All members have the same data at revision 812.',
      '',
      `The list of known issues is from ${knownOn} (${daysSince(knownOn)} days old). A newer e2d may know of more.`,
      `The list of releases is from ${checksumsOn} (${daysSince(checksumsOn)} days old). To get a newer release, name its full version.`,
      '',
    ].join('\n'),
  );
});

test('lists issues that have a workaround, and passes', () => {
  const { report, text } = runCheck([['3.6.17', 7]]);
  expect(report.isSound).toBe(true);
  expect(text).toContain('Issues in etcd 3.6.17 that have a workaround:');
  expect(text).toMatch(/empty range end; fixed in 3\.6\.18\. Workaround: omit range_end/);
  expect(text).toMatch(/old database file; fixed in 3\.6\.18\. Workaround: keep e2d running/);
});

test('lists known issues once per version, with the command that fixes them', () => {
  const { report, text } = runCheck([
    ['3.5.32', 7],
    ['3.5.32', 7],
    ['3.5.33', 7],
  ]);
  expect(report.isSound).toBe(false);
  expect(text).toContain('n2 runs etcd 3.5.32: 2 known issues, fixed in 3.5.33.');
  expect(text.match(/CVE-2026-73499 \(high\): .*; fixed in 3\.5\.33/g)).toHaveLength(1);
  expect(text).toContain('To fix all of them, run "e2d cluster set --etcd-version 3.5.33".\n');
});

test.each([
  [
    'an unreachable member',
    [
      ['3.5.33', 7],
      [null, null],
    ],
    [],
    /n2 is unreachable/,
  ],
  ['an alarm', [['3.5.33', 7]], ['nospace'], /nospace alarm is active/],
  [
    'a member with different data',
    [
      ['3.5.33', 7],
      ['3.5.33', 8],
      ['3.5.33', 7],
    ],
    ['corrupt'],
    /data on n2 differs from the majority at revision 812\.$/m,
  ],
  [
    'no majority',
    [
      ['3.5.33', 7],
      ['3.5.33', 8],
    ],
    [],
    /No majority agrees/,
  ],
] as const)('%s fails the check', (_, members, alarms, message) => {
  const { report, text } = runCheck(members, { kinds: alarms });
  expect(report.isSound).toBe(false);
  expect(text).toMatch(message);
});

const saying = (health: object) => ({ snapshots: { health } });

test.each([
  ['is unknown', null, 'unknown'],
  ['names no member', saying({}), 'unknown'],
  ['names the majority', saying({ damagedMembers: ['n1', 'n3'] }), 'unknown'],
  ['is not certain', saying({ damagedMembers: ['n2'], isDamageProvisional: true }), 'unknown'],
  ['names that member', saying({ damagedMembers: ['n2'] }), undefined],
])('S38: the advice for an outvoted member, if the backup %s', (_, status, answer) => {
  const members = [7, 8, 7].map((hash) => ['3.5.33', hash] as const);
  const { report, text } = runCheck(members, { status });
  expect(report.data).toEqual({ kind: 'differing', names: ['n2'], backup: answer, revision: 812 });
  expect(isUndecided(report.data)).toBe(answer !== undefined);
  expect(text.includes('may be copies of one damaged member')).toBe(answer !== undefined);
});

test.each([
  [[7, 8, 7], { kind: 'differing', names: ['n2'], backup: 'disputed' }],
  [[7, 7, 7], { kind: 'disputed' }],
])('S38: a dispute fails the check, also with the hashes %j', (hashes, data) => {
  const members = hashes.map((hash) => ['3.5.33', hash] as const);
  const { report, text } = runCheck(members, { status: saying({ isDisputed: true }) });
  expect(report).toMatchObject({ isSound: false, data });
  expect(text).toContain('The backup is disputed');
});

test('S38: damage that status names fails the check, although the hashes agree', () => {
  const members = [7, 7, 7].map((hash) => ['3.5.33', hash] as const);
  const { report } = runCheck(members, { status: saying({ damagedMembers: ['n2'] }) });
  expect(report).toMatchObject({ isSound: false, data: { kind: 'differing', names: ['n2'] } });
});

test.each([
  [[7, 7, 7], ['n2'], { kind: 'disputed', lowerNames: ['n2'] }],
  [[7, 8, 7], ['n2'], { kind: 'differing', names: ['n2'] }],
  [[7, 8, 7], ['n1', 'n3'], { kind: 'disputed', lowerNames: ['n1', 'n3'] }],
])('S38: the hashes %j do not vouch for %j, which lack writes', (hashes, lowerNames, data) => {
  const members = hashes.map((hash) => ['3.5.33', hash] as const);
  const { report, text } = runCheck(members, { lowerNames });
  expect(report.data).toEqual({ ...data, revision: 812 });
  expect(report.isSound).toBe(false);
  expect(text.includes('writes may have been skipped')).toBe(data.kind === 'disputed');
});

test('S38: the damage that status names does not hide another member that lacks writes', () => {
  const members = [7, 7, 8].map((hash) => ['3.5.33', hash] as const);
  const status = saying({ damagedMembers: ['n3'] });
  const { report } = runCheck(members, { status, lowerNames: ['n1'] });
  expect(report.data).toMatchObject({ kind: 'disputed', lowerNames: ['n1'] });
});
