import { describe, expect, test } from 'vitest';
import { safeToStopOneOf } from '../../../../machines/membership/safe-to-stop.ts';
import { checkAlarms } from '../../../../machines/preflight/alarms.ts';
import { checkDiskSpace } from '../../../../machines/preflight/disk-space.ts';
import { blocker, type Finding, warning } from '../../../../machines/preflight/finding.ts';
import {
  checkDamage,
  checkDeparture,
  checkDispute,
  checkKept,
  checkLeaderData,
  checkProvisionalDamage,
  checkResize,
  checkShrinkData,
} from '../../../../machines/preflight/membership.ts';
import {
  checkQuorumMargin,
  marginDuringRestart,
} from '../../../../machines/preflight/quorum-margin.ts';
import { checkV2Data, dropsV2 } from '../../../../machines/preflight/v2-data.ts';
import {
  checkDataVersion,
  checkHazards,
  launchSteps,
} from '../../../../machines/preflight/versions.ts';
import { enforcePreflight } from '../../../../src/base/preflight/enforce.ts';
import { member, status } from '../../../support/builders.ts';

const severities = (findings: readonly Finding[]) => findings.map((one) => one.severity).join();

/** Each letter stands for one member. */
function observation(all: string, healthy = all, version = '3.5.30') {
  const answers = [...healthy].map((name) => [member(name).id, status(name, { version })] as const);
  return { members: [...all].map((name) => member(name)), statuses: Object.fromEntries(answers) };
}

describe('S27: preflight checks', () => {
  test.each([
    ['abc', 'abc', ''],
    ['abc', 'ab', 'blocker'],
    ['abcde', 'abcd', 'blocker'],
    ['a', 'a', 'warning'],
    ['ab', 'ab', 'warning'],
  ])('quorum margin of %s with %s healthy: %s', (all, healthy, expected) => {
    expect(severities(checkQuorumMargin(observation(all, healthy)))).toBe(expected);
  });

  test('does not count the restart of an unhealthy member against quorum', () => {
    const seen = observation('abc', 'ab');
    const [healthy, , unhealthy] = seen.members;
    expect(marginDuringRestart([unhealthy], seen)).toBe(0);
    expect(marginDuringRestart([unhealthy, healthy], seen)).toBe(-1);
  });

  test('requires 10% more disk space than will be written, plus the reserve', () => {
    const demand = { directory: '/data', bytes: 500, reserveBytes: 50, operation: 'the restore' };
    expect(checkDiskSpace(demand, 601)).toEqual([]);
    expect(checkDiskSpace(demand, 599)).toMatchObject([{ code: 'E2D_DISK_FULL' }]);
  });

  test.each([
    ['3.6.14', '3.5.30', '3.5.0', false, ''],
    ['3.6.14', '3.5.16', '3.5.0', false, 'blocker'],
    ['3.6.14', '3.4.23', '3.4.0', false, 'blocker'],
    ['3.5.30', '3.6.14', '3.6.0', false, 'blocker'],
    ['3.5.30', '3.6.14', '3.6.0', true, ''],
    ['3.5.30', '3.6.14', '3.5.0', false, ''],
  ])('etcd %s after %s on data of %s (downgrade: %s): %s', (to, ran, inData, down, expected) => {
    expect(severities(checkDataVersion(to, { ran, inData, mayDowngrade: down }))).toBe(expected);
  });

  test('checks for v2 data only when upgrading from 3.5 to 3.6', () => {
    expect(dropsV2('3.5.30', '3.6.14')).toBe(true);
    expect(dropsV2('3.4.23', '3.5.30') || dropsV2('3.6.14', '3.7.4')).toBe(false);
  });

  test('accepts v2 keys that etcd is told to discard, but no v2 request in the WAL', () => {
    const args = ['--v2-deprecation=write-only-skip-check'];
    expect(severities(checkV2Data({ hasKeys: true, request: null }, []))).toBe('blocker');
    expect(checkV2Data({ hasKeys: true, request: null }, args)).toEqual([]);
    expect(severities(checkV2Data({ hasKeys: true, request: 'QGET' }, args))).toBe('blocker');
  });

  test('checks each remaining version with the flags that it will get', () => {
    const settings = { flags: { old: '1' }, version: '3.5.30' };
    const wantedSettings = { flags: {}, version: '3.7.4', via: ['3.5.30', '3.6.14'] };
    expect(launchSteps({ settings, wantedSettings })).toEqual([
      { flags: { old: '1' }, version: '3.6.14' },
      { flags: {}, version: '3.7.4' },
    ]);
  });

  test('warns about known problems of the target version', () => {
    expect(severities(checkHazards('3.6.2'))).toBe('warning,warning,warning');
    expect(checkHazards('3.6.14')).toMatchObject([
      { cause: expect.stringContaining('diverge') },
      { cause: expect.stringContaining('empty range end') },
    ]);
    expect(checkHazards('3.7.5')).toEqual([]);
  });

  test('blocks growth only if etcd cannot add a member', () => {
    expect(severities(checkResize(5, observation('abc', 'ab', '3.5.16')))).toBe('blocker');
    expect(checkResize(5, observation('abc', 'ab', '3.5.30'))).toEqual([]);
    expect(checkResize(3, observation('abcde', 'abcd', '3.5.16'))).toEqual([]);
    expect(severities(checkResize(1, observation('abc')))).toBe('warning');
  });

  test('blocks removals unless every member to keep is a healthy voter', () => {
    expect(checkKept(['a'], observation('abc', 'ab'))).toEqual([]);
    expect(severities(checkKept(['c'], observation('abc', 'ab')))).toBe('blocker');
    expect(severities(checkKept(['a', 'b', 'x'], observation('abc')))).toBe('blocker');
    expect(checkKept([...'abcde'], observation('abc'))).toEqual([]);
  });

  test('warns that a healthy member cannot leave before an unhealthy one', () => {
    expect(severities(checkDeparture(member('a'), observation('abc', 'ab')))).toBe('warning');
    expect(checkDeparture(member('c'), observation('abc', 'ab'))).toEqual([]);
  });

  test('S38: no other member is replaced under a damaged leader', () => {
    const check = (leaving: string, damaged: string, healthy = 'abc') =>
      checkLeaderData(member(leaving), observation('abc', healthy), [damaged]);
    const advises = (command: string) => [blocker(expect.any(String), `Run "${command}" first.`)];
    expect(check('b', 'a')).toEqual(advises('e2d switchover --to c'));
    expect(check('b', 'a', 'ab')).toEqual(advises('e2d node replace a'));
    expect([...check('a', 'a'), ...check('b', 'c')]).toEqual([]);
  });

  test('S38: a damaged member makes a stop unsafe, and warns before a resize', () => {
    const health = { voters: 3, healthy: 3, hasDifferingData: false, members: [] };
    expect(safeToStopOneOf(health).safe).toBe(true);
    expect(safeToStopOneOf({ ...health, damagedNames: ['b'] }).safe).toBe(false);
    expect(severities(checkDamage('resize', ['b']))).toBe('warning');
    expect(checkDamage('resize')).toEqual([]);
  });

  test('S38: a dispute makes a stop unsafe, and warns before a change of members', () => {
    const health = { voters: 3, healthy: 3, hasDifferingData: false, members: [] };
    expect(safeToStopOneOf({ ...health, isDisputed: true }).safe).toBe(false);
    expect(severities(checkDispute(true))).toBe('warning');
    expect(checkDispute()).toEqual([]);
    expect(severities(checkProvisionalDamage(true))).toBe('warning');
    expect(checkProvisionalDamage()).toEqual([]);
  });

  test('S38: no shrink keeps a damaged member', () => {
    const { members } = observation('abc', 'abc');
    const check = (size: number, keep?: string[]) =>
      checkShrinkData({ size, keep }, members, ['b']);
    expect([check(1), check(1, ['b'])].map(severities)).toEqual(['blocker', 'blocker']);
    expect([...check(1, ['a']), ...check(3), ...check(5)]).toEqual([]);
  });

  test('blocks while etcd rejects writes', () => {
    expect(severities(checkAlarms([{ kind: 'nospace' }, { kind: 'nospace' }]))).toBe('blocker');
  });

  test('prints warnings, and fails with every blocker', () => {
    const printed: string[] = [];
    const findings = [warning('W.', 'w.'), blocker('A.', 'a.'), blocker('B.', 'b.')];
    expect(() => enforcePreflight(findings, (text) => printed.push(text))).toThrow(
      expect.objectContaining({
        message: 'A.',
        code: 'E2D_PREFLIGHT_FAILED',
        remedy: 'a.\nAlso blocked: B. b.',
      }),
    );
    expect(printed).toEqual(['Warning: W. w.\n']);
  });
});
