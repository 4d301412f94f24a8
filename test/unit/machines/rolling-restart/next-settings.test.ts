import { describe, expect, test } from 'vitest';
import type { EtcdSettings } from '../../../../machines/desired-state.ts';
import {
  nextSettings,
  noSettingsHash,
  settingsHash,
} from '../../../../machines/rolling-restart/next-settings.ts';
import {
  refuseQuota,
  refuseSettings,
} from '../../../../machines/rolling-restart/refuse-settings.ts';

const raft = (heartbeat: number, election: number): EtcdSettings => ({
  flags: { 'election-timeout': String(election), 'heartbeat-interval': String(heartbeat) },
});

/** Returns each set of settings that the members pass through, in order. */
function settingsSteps(
  wantedSettings: EtcdSettings,
  settings?: EtcdSettings,
): readonly EtcdSettings[] {
  const next = nextSettings({ ...(settings && { settings }), wantedSettings });
  const isEnd = JSON.stringify(next) === JSON.stringify(wantedSettings);
  return isEnd ? [next] : [next, ...settingsSteps(wantedSettings, next)];
}

describe('the members’ next settings', () => {
  test('are the current ones while nothing is requested', () => {
    expect(nextSettings({})).toEqual({ flags: {} });
    expect(nextSettings({ settings: raft(200, 2_000) })).toEqual(raft(200, 2_000));
  });

  test('are the desired ones immediately if the Raft timeouts allow it', () => {
    const quota = { flags: { 'quota-backend-bytes': '1' } };
    expect(settingsSteps(quota)).toEqual([quota]);
    expect(settingsSteps(raft(100, 3_000))).toEqual([raft(100, 3_000)]);
    expect(settingsSteps(raft(50, 1_000))).toEqual([raft(50, 1_000)]);
  });

  test('raise the election timeout before the heartbeat interval, and lower it afterwards', () => {
    expect(settingsSteps(raft(500, 5_000))).toEqual([raft(100, 5_000), raft(500, 5_000)]);
    expect(settingsSteps(raft(100, 1_000), raft(500, 5_000))).toEqual([
      raft(100, 5_000),
      raft(100, 1_000),
    ]);
    expect(settingsSteps({ flags: {} }, raft(500, 5_000))).toEqual([
      raft(100, 5_000),
      { flags: {} },
    ]);
  });

  test('step through the intermediate versions, and change nothing else until the last one', () => {
    const wanted = { ...raft(100, 3_000), version: '3.6.14', via: ['3.5.33'] };
    const settings = { flags: { 'max-txn-ops': '9' }, version: '3.4.23' };
    const first = { ...settings, version: '3.5.33' };
    expect(nextSettings({ settings, wantedSettings: wanted })).toEqual(first);
    const { via: _, ...last } = wanted;
    expect(nextSettings({ settings: first, wantedSettings: wanted })).toEqual(last);
  });

  test('include the other desired settings in an intermediate step', () => {
    const wanted = {
      flags: { ...raft(500, 5_000).flags, 'max-txn-ops': '9' },
      restarts: { ma: 3 },
    };
    expect(settingsSteps(wanted)[0]).toEqual({
      flags: { ...raft(100, 5_000).flags, 'max-txn-ops': '9' },
      restarts: { ma: 3 },
    });
  });
});

describe('the settings fingerprint', () => {
  test('differs for different flags, and for a member that is due to restart', () => {
    const flags = { 'max-txn-ops': '9' };
    const hashes = [
      settingsHash({ flags: {} }, 'ma'),
      settingsHash({ flags }, 'ma'),
      settingsHash({ flags, restarts: { ma: 1 } }, 'ma'),
      settingsHash({ flags, restarts: { ma: 2 } }, 'ma'),
      settingsHash({ flags: {}, restarts: { ma: 2 } }, 'ma'),
    ];
    expect(new Set(hashes).size).toBe(hashes.length);
    expect(hashes[0]).toBe(noSettingsHash);
    expect(settingsHash({ flags, restarts: { ma: 1 } }, 'mb')).toBe(settingsHash({ flags }, 'mb'));
  });
});

describe('settings are refused', () => {
  test.each([
    [{ 'heartbeat-interval': '500' }, 'five times'],
    [{ 'election-timeout': '60000' }, 'at most 50000'],
    [{ 'heartbeat-interval': '1s' }, 'numbers of milliseconds'],
    [{ 'max-request-bytes': '512' }, 'at least 262144'],
    [{ 'max-txn-ops': '1' }, 'at least 64'],
    [{ 'max-txn-ops': 'abc' }, '--max-txn-ops must be a number, not "abc"'],
    [{ 'listen-metrics-urls': 'http://10.0.0.5:9000' }, 'is specific to each machine'],
  ])('%j', (flags, why) => {
    expect(refuseSettings(flags)).toContain(why);
  });

  test('but not if etcd accepts them', () => {
    expect(refuseSettings(raft(500, 2_500).flags)).toBeNull();
    expect(refuseSettings({ 'quota-backend-bytes': '1' })).toBeNull();
  });
});

test.each([
  ['400000', false],
  ['600000', true],
  ['20MB', false],
])('a quota of %s for a database of 458752 bytes is accepted: %s', (quota, isAccepted) => {
  expect(refuseQuota(quota, 458_752) === null).toBe(isAccepted);
});
