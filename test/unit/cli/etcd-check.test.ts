import { expect, test } from 'vitest';
import { knownOn } from '../../../machines/versions/hazards.ts';
import { checkReport, renderCheck } from '../../../src/cli/etcd/check-report.ts';
import type { MemberView } from '../../../src/member/compare-members.ts';

const newestOf = (minor: string) => ({ '3.5': '3.5.33', '3.6': '3.6.14' })[minor] ?? null;

function checked(
  members: readonly (readonly [version: string | null, hash: number | null])[],
  ...kinds: readonly string[]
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
  const report = checkReport({ alarms, comparison, newestOf });
  return { report, text: renderCheck(report) };
}

test('reports no issues for the latest etcd and identical data', () => {
  const { report, text } = checked([
    ['3.5.33', 7],
    ['3.5.33', 7],
  ]);
  expect(report.isSound).toBe(true);
  expect(text).toBe(
    [
      'n1 runs etcd 3.5.33, and nothing is known against it.',
      'n2 runs etcd 3.5.33, and nothing is known against it.',
      'All members have the same data, at revision 812.',
      '',
      `This is what was known on ${knownOn}; a later e2d may know more.`,
      '',
    ].join('\n'),
  );
});

test('lists known issues once per version, with the command that fixes them', () => {
  const { report, text } = checked([
    ['3.5.32', 7],
    ['3.5.32', 7],
    ['3.5.33', 7],
  ]);
  expect(report.isSound).toBe(false);
  expect(text).toContain(
    'n2 runs etcd 3.5.32: 2 things are known against it, and 3.5.33 mends all of it.',
  );
  expect(text.match(/CVE-2026-73499 \(high\): .*; mended in 3\.5\.33/g)).toHaveLength(1);
  expect(text).toContain('To mend all of it: e2d cluster set --etcd-version 3.5.33\n');
});

test.each([
  [
    'a silent member',
    [
      ['3.5.33', 7],
      [null, null],
    ],
    [],
    /n2 does not answer/,
  ],
  ['an alarm', [['3.5.33', 7]], ['nospace'], /alarm nospace stands/],
  [
    'a member that differs',
    [
      ['3.5.33', 7],
      ['3.5.33', 8],
      ['3.5.33', 7],
    ],
    ['corrupt'],
    /data of n2 differs from that of most members, at revision 812: "e2d node replace n2"/,
  ],
  [
    'no majority',
    [
      ['3.5.33', 7],
      ['3.5.33', 8],
    ],
    [],
    /no majority has the same/,
  ],
] as const)('%s fails the check', (_, members, alarms, sentence) => {
  const { report, text } = checked(members, ...alarms);
  expect(report.isSound).toBe(false);
  expect(text).toMatch(sentence);
});
