import { expect, test } from 'vitest';
import { intactMember } from '../../../../src/cli/snapshot/intact-member.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';

const members = ['a', 'b', 'c'].map((name) => ({
  ...{ id: name, name, learner: false },
  ...{ peerUrls: [], clientUrls: [name] },
}));
const all = members.map(({ id }) =>
  scriptedEndpoint(id, {
    status: async () => ({ clusterId: 'c1', memberId: id }) as never,
    memberList: async () => ({ members }) as never,
    linearizableRead: async () => undefined,
  }),
);

test.each([
  [['b'], 3, 'a', []],
  [['a', 'b'], 3, 'c', [expect.stringContaining('is taken from c')]],
  [['a', 'b'], 2, 'a', [expect.stringContaining('no intact member answers')]],
])(
  'S38: with %j damaged and %i up, a copy is from %s',
  async (damagedMembers, up, url, expected) => {
    const warnings: string[] = [];
    const chosen = await intactMember(
      { own: all[0], endpoints: scriptedPool(...all.slice(0, up)) },
      { snapshots: { health: { damagedMembers } } } as never,
      { signal: new AbortController().signal, warn: (message) => warnings.push(message) },
    );
    expect([chosen.url, warnings]).toEqual([url, expected]);
  },
);
