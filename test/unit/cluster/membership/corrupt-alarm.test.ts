import { expect, test } from 'vitest';
import {
  disarmRestoredAlarms,
  mustDisarmForReplace,
} from '../../../../src/cluster/membership/corrupt-alarm.ts';
import { clientUrlOf, member, status } from '../../../support/builders.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';

/** Replaces `b` while the alarm is raised and `a` leads. */
function replace(
  hashes: Record<string, number>,
  isDespiteMajority = true,
  damagedMembers?: string[],
) {
  const members = Object.keys(hashes).map((name) => member(name));
  const statusOf = (name: string) => ({ ...status(name), leaderId: member('a').id });
  const endpoints = members.map(({ name, id }) =>
    scriptedEndpoint(clientUrlOf(name), {
      memberList: async () => ({ clusterId: 'c1', members }),
      status: async () => ({ ...statusOf(name), alarms: [{ memberId: id, kind: 'corrupt' }] }),
      wasSentDatabase: async () => false,
      hashKv: async () => ({ hash: hashes[name] ?? 0, compactRevision: 1, revision: 900 }),
    }),
  );
  const statuses = Object.fromEntries(members.map(({ id, name }) => [id, statusOf(name)]));
  const seen = { members, statuses } as never;
  return mustDisarmForReplace(
    { member: member('b'), seen, isPaused: false, isDespiteMajority, damagedMembers },
    { own: endpoints[0]!, endpoints: scriptedPool(...endpoints), onHashing() {} },
    {},
  );
}

test('S38: a member of a wrong majority can rejoin from the leader that differs', async () => {
  await expect(replace({ a: 7, b: 8, c: 8 })).resolves.toBe(true);
});

test("S38: the backup's verdict decides, whatever the hashes say", async () => {
  await expect(replace({ a: 7, b: 7, c: 7 }, false, ['b'])).resolves.toBe(true);
  await expect(replace({ a: 7, b: 8, c: 7 }, false, ['c'])).rejects.toThrow('not that of b');
});

test('S2: a member of the minority does not rejoin from a leader that differs too', async () => {
  await expect(replace({ a: 7, b: 9, c: 8, d: 8, e: 8 })).rejects.toThrow('also differs');
});

test.each([
  ['a member of the majority', { a: 7, b: 8, c: 8 }, false],
  ['a member under a leader that differs', { a: 7, b: 9, c: 8, d: 8, e: 8 }, true],
])('S38: the refusal to replace %s names no other member', async (_, hashes, isDespite) => {
  const { remedy } = await replace(hashes, isDespite).catch((error) => error);
  expect(remedy).toContain('e2d etcd check');
  expect(remedy).not.toContain('node replace');
});

test.each([
  ['before the new record', 'old', ['gone', '0']],
  ['after it', 'new', []],
])('a restored cluster disarms only inherited alarms: %s', async (_, lineage, expected) => {
  const disarmed: string[] = [];
  const ids = ['gone', '0', member('a').id];
  const alarms = ids.map((memberId) => ({ memberId, kind: 'corrupt' }));
  const value = JSON.stringify({ lineage, requiredSize: 1 });
  const etcd = scriptedEndpoint(clientUrlOf('a'), {
    status: async () => ({ ...status('a'), alarms }),
    get: async (key) => ({ key, value, createRevision: '2', modRevision: '2' }),
    memberList: async () => ({ clusterId: 'c1', members: [member('a')] }),
    disarm: async ({ memberId }) => void disarmed.push(memberId),
  });
  await disarmRestoredAlarms(etcd, 'new', {});
  expect(disarmed).toEqual(expected);
});
