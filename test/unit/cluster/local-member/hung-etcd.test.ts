import { expect, test } from 'vitest';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import type { EtcdHost } from '../../../../src/cluster/local-member/host.ts';
import { endHungEtcd } from '../../../../src/cluster/local-member/hung-etcd.ts';
import type { NodeResources } from '../../../../src/cluster/shared/resources.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';
import { nodeOn, runningEtcd } from '../../node/scripted-host.ts';

interface Scenario {
  readonly signs: Awaited<ReturnType<EtcdHost['processActivity']>>;
  readonly hasServed?: boolean;
  readonly answers?: boolean;
  /** The node that holds the restart lock. */
  readonly holder?: string;
  /** True if the restart lock cannot be taken because the cluster is paused. */
  readonly isPaused?: boolean;
  /** The cluster id of the etcd at the other member's address. */
  readonly answering?: () => string;
  /** The URLs of other members that do not respond. */
  readonly unresponsive?: readonly string[];
}

/** Returns how etcd was stopped, or why it was spared. */
async function runScenario({
  signs,
  hasServed = true,
  answers = false,
  holder,
  isPaused = false,
  answering = () => 'ours',
  unresponsive = [],
}: Scenario) {
  const stopped: unknown[] = [];
  const { resources } = await nodeOn({});
  const pausesMs: number[] = [];
  const clock = {
    setTimeout: (callback: () => void, delayMs: number) => {
      pausesMs.push(delayMs);
      queueMicrotask(callback);
    },
    clearTimeout: () => undefined,
  } as unknown as NodeResources['clock'];
  const own = {
    url: 'http://m',
    status: async () => {
      if (!answers) throw new EtcdError('deadline', 'no answer in time');
    },
  } as unknown as NodeResources['own'];
  const held = JSON.stringify({ node: holder, change: 'restart' });
  const busy = scriptedEndpoint('http://b', {
    status: async () => ({ clusterId: answering() }) as never,
    linearizableRead: async () => undefined,
    grantLease: async () => '1',
    revokeLease: async () => undefined,
    transact: async () => ({
      succeeded: isPaused,
      found: (isPaused ? [[], [], [{ value: '' }]] : [[{ key: 'lock', value: held }]]) as never,
      revision: '1',
    }),
  });
  const etcd = { ...runningEtcd, stop: async (options: unknown) => stopped.push(options) };
  const host = { ...resources.host, processActivity: async () => signs };
  const unreachable = unresponsive.map((url) => scriptedEndpoint(url, {}));
  const endpoints = holder === undefined ? unresponsive : [busy.url];
  const reason = { rule: 'S14', sentence: 'does it hang?' } as const;
  const { spared } = await endHungEtcd(
    { ...resources, clock, own, etcd, host, endpoints: scriptedPool(busy, ...unreachable) },
    { hasServed, endpoints, clusterId: 'ours', reason },
    new AbortController().signal,
  );
  return { stopped, spared, pausesMs };
}

test('a suspended etcd is killed immediately, and a hung one gets a grace period', async () => {
  const stopped = await runScenario({
    signs: { condition: 'stopped', responds: false, serves: false },
  });
  const halted = expect.stringContaining('SIGSTOP');
  expect(stopped.stopped).toEqual([{ graceMs: 0, hang: halted }]);
  const hung = await runScenario({ signs: { condition: 'other', responds: false, serves: false } });
  expect(hung.stopped).toEqual([
    { graceMs: 5_000, hang: expect.stringContaining('did not respond on any port') },
  ]);
});

test.each<[string, Scenario, string | null]>([
  [
    'it responds again',
    { signs: { condition: 'stopped', responds: false, serves: false }, answers: true },
    null,
  ],
  [
    'a debugger is attached',
    { signs: { condition: 'traced', responds: false, serves: false } },
    'a debugger',
  ],
  [
    'it is blocked on a disk',
    { signs: { condition: 'disk', responds: false, serves: false } },
    'blocked on an unresponsive disk',
  ],
  [
    'its listen addresses are unknown',
    { signs: { condition: 'other', responds: null, serves: false } },
    'listen addresses are unknown',
  ],
  [
    'one of its ports responds',
    { signs: { condition: 'other', responds: true, serves: false } },
    'a firewall',
  ],
  [
    'it waits for quorum',
    { signs: { condition: 'other', responds: true, serves: false }, hasServed: false },
    'waiting for quorum',
  ],
  [
    'it has not served yet',
    { signs: { condition: 'other', responds: false, serves: false }, hasServed: false },
    'loading its data',
  ],
  [
    'another member holds the restart lock',
    { signs: { condition: 'other', responds: false, serves: false }, holder: 'node-b' },
    'node-b is changing or restarting',
  ],
  [
    'the cluster is paused',
    {
      signs: { condition: 'stopped', responds: false, serves: false },
      holder: 'node-b',
      isPaused: true,
    },
    'the cluster is paused',
  ],
])('S1: it is spared when %s', async (_, scenario, why) => {
  const { stopped, spared } = await runScenario(scenario);
  expect(stopped).toEqual([]);
  if (why === null) expect(spared).toBeNull();
  else expect(spared).toContain(why);
});

test.each([
  ['from the start', []],
  ['since the first check', ['ours']],
])('S22: ignores another cluster’s etcd at a member’s address %s', async (_, earlier) => {
  const answering = () => earlier.shift() ?? 'theirs';
  const signs = { condition: 'other', responds: false, serves: false } as const;
  const { stopped } = await runScenario({ signs, holder: 'node-b', answering });
  expect(stopped).toHaveLength(1);
});

test('S14: if no member can grant the restart lock, the nodes stagger their restarts', async () => {
  const signs = { condition: 'other', responds: false, serves: false } as const;
  const alone = await runScenario({ signs });
  const first = await runScenario({ signs, unresponsive: ['http://n', 'http://o'] });
  const last = await runScenario({ signs, unresponsive: ['http://k', 'http://l'] });
  expect([alone, first, last].map(({ pausesMs }) => pausesMs)).toEqual([[], [], [60_000]]);
  expect([alone, first, last].map(({ stopped }) => stopped.length)).toEqual([1, 1, 1]);
  const halted = { condition: 'stopped', responds: false, serves: false } as const;
  expect((await runScenario({ signs: halted, unresponsive: ['http://k'] })).pausesMs).toEqual([]);
});
