import { expect, test } from 'vitest';
import type { Member } from '../../../../../machines/facts.ts';
import { queryMembers } from '../../../../../src/adapters/etcd/probes/member-statuses.ts';
import { scriptedEndpoint, scriptedPool } from '../scripted-endpoint.ts';

const clusterId = 'c1';

function member(id: string, ...clientUrls: string[]): Member {
  const name = clientUrls.length === 0 ? '' : id;
  return { id, name, peerUrls: [`http://${id}:2380`], clientUrls, learner: false };
}

function respondingEndpoint(url: string, memberId: string, cluster = clusterId) {
  const status = {
    memberId,
    clusterId: cluster,
    leaderId: memberId,
    raftTerm: 2,
    raftIndex: 5,
    raftAppliedIndex: 5,
    revision: 1,
    dbSizeBytes: 4096,
    version: '3.5.30',
    learner: false,
    alarms: [],
  };
  return scriptedEndpoint(url, { status: async () => status });
}

async function ask(members: readonly Member[], pool: ReturnType<typeof scriptedPool>) {
  return queryMembers({ clusterId, members }, pool, { timeoutMs: 1_000 });
}

test('one responding client URL of a member is enough', async () => {
  const pool = scriptedPool(respondingEndpoint('http://a:2', 'a'));
  const { statuses, faults } = await ask([member('a', 'http://a:1', 'http://a:2')], pool);
  expect(statuses['a']?.memberId).toBe('a');
  expect(faults).toEqual({});
});

test('an answer of another member, as from a shared localhost, is no answer', async () => {
  const pool = scriptedPool(respondingEndpoint('http://localhost:2379', 'b'));
  const { statuses, faults } = await ask([member('a', 'http://localhost:2379')], pool);
  expect(statuses).toEqual({});
  expect(faults['a']).toMatchObject({ code: 'wrong-member' });
});

test('a response from another cluster is rejected', async () => {
  const pool = scriptedPool(respondingEndpoint('http://a:1', 'a', 'c2'));
  const { statuses, faults } = await ask([member('a', 'http://a:1')], pool);
  expect(statuses).toEqual({});
  expect(faults['a']).toMatchObject({ code: 'wrong-member' });
});

test('unstarted and unreachable members are reported as faults by id', async () => {
  const pool = scriptedPool(respondingEndpoint('http://a:1', 'a'));
  const members = [member('a', 'http://a:1'), member('b', 'http://b:1'), member('c')];
  const { statuses, faults } = await ask(members, pool);
  expect(Object.keys(statuses)).toEqual(['a']);
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(['b', 'c']));
});

test('a member whose name does not resolve is found at the host of its peer URL', async () => {
  const pool = scriptedPool(respondingEndpoint('http://a:1', 'a'));
  const { found } = await ask([member('a', 'http://unknown:1')], pool);
  expect(found.get('a')?.url).toBe('http://a:1');
});

test('another member at the host of the peer URL is no answer', async () => {
  const pool = scriptedPool(respondingEndpoint('http://a:1', 'b'));
  const { statuses, faults } = await ask([member('a', 'http://unknown:1')], pool);
  expect(statuses).toEqual({});
  expect(faults['a']?.message).toContain('http://unknown:1');
});

test('S22: an etcd that takes the address of a found member is not defragmented', async () => {
  let answering = respondingEndpoint('http://a:1', 'a');
  let defragmentations = 0;
  const endpoint = scriptedEndpoint('http://a:1', {
    status: () => answering.status(),
    defragment: async () => void defragmentations++,
  });
  const { found } = await ask([member('a', 'http://a:1')], scriptedPool(endpoint));
  await found.get('a')?.defragment({});
  answering = respondingEndpoint('http://a:1', 'a', 'c2');
  await expect(found.get('a')?.defragment({})).rejects.toMatchObject({ code: 'wrong-member' });
  expect(defragmentations).toBe(1);
});
