import { expect, test } from 'vitest';
import type { MemberStatus } from '../../../../machines/facts.ts';
import { knownFlags } from '../../../../src/adapters/etcd/flags/known-flags.ts';
import { CatchUpAdvice } from '../../../../src/cluster/local-member/catch-up-advice.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const slowRestart = {
  version: '3.6.14' as `${number}.${number}.${number}`,
  fromIndex: 1_000 as number | null,
  missed: 12_000,
  wasSent: true,
  flag: 'metrics',
};

/** Restarts an etcd that takes a minute to serve. */
async function restart(changes: Partial<typeof slowRestart> = {}) {
  const { version, fromIndex, missed, wasSent, flag } = { ...slowRestart, ...changes };
  const clock = new VirtualClock();
  const servesAtMs = clock.nowMs() + 60_000;
  const etcd = {
    status: async () => {
      if (clock.nowMs() < servesAtMs) throw new Error('connection refused');
      return { raftIndex: 1_000 + missed } as MemberStatus;
    },
    wasSentDatabase: async () => wasSent,
  };
  const advice = new CatchUpAdvice({ own: () => etcd, clock, log: { warn: () => undefined } });
  const { signal } = new AbortController();
  void advice.watch({ version, fromIndex, flags: new Map([[flag, '1']]), signal });
  await clock.run(70_000);
  return { advice, clock };
}

test.each([
  ['3.5.14', 'experimental-snapshot-catchup-entries'],
  ['3.6.0', 'snapshot-catchup-entries'],
  ['3.7.3', 'snapshot-catchup-entries'],
] as const)('a member of etcd %s that fell out of the log suggests %s', async (version, flag) => {
  const { advice, clock } = await restart({ version });
  expect(advice.warnings().join()).toContain(`"e2d cluster set --etcd ${flag}=30000"`);
  expect(advice.warnings().join()).toContain('30 GB at 1 MB each');
  expect(advice.warnings().join().includes('--snapshot-count')).toBe(version === '3.5.14');
  await clock.run(3_600_000);
  expect(advice.warnings()).toEqual([]);
});

test.each<[string, Partial<typeof slowRestart>]>([
  ['caught up from the log', { wasSent: false }],
  ['has a small database, or is new', { fromIndex: null }],
  ['missed less than the default', { missed: 4_000 }],
  ['had a long outage', { missed: 500_000 }],
  ['lacks the setting', { version: '3.5.13' }],
  ["has the operator's setting", { flag: 'snapshot-catchup-entries' }],
  ['has it under its earlier name', { flag: 'experimental-snapshot-catchup-entries' }],
])('nothing is suggested for a member that %s', async (_, changes) => {
  expect((await restart(changes)).advice.warnings()).toEqual([]);
});

test('no release of etcd 3.4 has the setting', () => {
  const has = (version: string) => knownFlags(version).has('experimental-snapshot-catchup-entries');
  expect(['3.4.23', '3.5.14'].map(has)).toEqual([false, true]);
});
