import { expect, test } from 'vitest';
import type { EtcdSettings } from '../../../../../machines/desired-state.ts';
import { checkRestarts } from '../../../../../src/cluster/rolling-restart/preflight/check-request.ts';
import { member, status } from '../../../../support/builders.ts';
import { scriptedEndpoint, scriptedPool } from '../../../adapters/etcd/scripted-endpoint.ts';

const settings = { flags: { 'max-txn-ops': '9' } };
const members = ['a', 'b', 'c'].map((name) => member(name));

function healthyEndpoint(name: string) {
  return scriptedEndpoint(member(name).clientUrls[0] ?? '', {
    memberList: async () => ({ clusterId: 'c1', members }),
    status: async () => ({ ...status(name), alarms: [] }),
  });
}

test.for<[string, EtcdSettings]>([
  ['the removal of a flag', { flags: {} }],
  ['a restart', { ...settings, restarts: { [member('c').id]: 1 } }],
  ['a version change', { ...settings, version: '3.6.14' }],
])('S28: an unhealthy member does not block %s', async ([, wantedSettings], { signal }) => {
  const before = { requiredSize: 3, settings };
  const own = healthyEndpoint('a');
  const deps = { own, endpoints: scriptedPool(own, healthyEndpoint('b')), signal };
  const request = { before, after: { ...before, wantedSettings } };
  const findings = await checkRestarts(request, deps, async () => []);
  expect(findings.filter(({ severity }) => severity === 'blocker')).toEqual([]);
  expect(findings[0]?.cause).toMatch(/^m?c is not healthy/);
});

test('S38: a restart warns of a damaged member', async ({ signal }) => {
  const before = { requiredSize: 3, settings };
  const own = healthyEndpoint('a');
  const endpoints = scriptedPool(own, healthyEndpoint('b'), healthyEndpoint('c'));
  const report = { members: [], snapshots: { health: { damagedMembers: ['b'] } } } as never;
  const request = { before, after: { ...before, wantedSettings: { flags: {} } } };
  expect(await checkRestarts(request, { own, endpoints, report, signal }, async () => [])).toEqual([
    expect.objectContaining({
      severity: 'warning',
      cause: expect.stringContaining('b is damaged'),
    }),
  ]);
});
