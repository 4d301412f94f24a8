import { expect, test } from 'vitest';
import { keysAsJson, renderKeys } from '../../../../src/cli/etcd/check-keys.ts';
import { choicesFor, type OpenDispute } from '../../../../src/cli/etcd/check-steps.ts';
import { refuseDifferingMembers } from '../../../../src/cli/snapshot/check-acceptance.ts';
import { member } from '../../../support/builders.ts';

/** Each text names the members of one side, and `a` leads. */
function stepsFor(groups: readonly string[], dispute: Partial<OpenDispute> = {}, isManaged = true) {
  const sides = groups.map((names) => [...names].map((name) => member(name)));
  const situation = { voters: sides.flat(), sides, malformed: [], isManaged, hasAlarm: false };
  const open = { sinceId: 'NEW', beforeId: 'OLD', earlierSides: [], keysToWrite: null, ...dispute };
  return choicesFor({ ...situation, leaderId: member('a').id }, open).map(({ steps }) => steps);
}

const accept = 'e2d snapshot verify --accept NEW';

test('S38: the kept side leads before any member is replaced, and the largest side goes first', () => {
  const replace = (name: string) => `e2d node replace ${name} --wait --despite-majority`;
  const [first, second, third] = stepsFor(['a', 'b', 'cde']);
  expect(first).toEqual(['e2d switchover --to a', ...[...'cdeb'].map(replace), accept]);
  expect(second?.[0]).toBe('e2d switchover --to b');
  expect(third?.slice(0, 2)).toEqual(['e2d switchover --to c', 'e2d node replace a --wait']);
});

test('S38: keys are written back only if all members agree, and the keys are known', () => {
  const keysToWrite = ['a key'];
  expect(stepsFor(['abc'], { keysToWrite })).toEqual([
    [accept],
    [expect.any(String), "e2d snapshot restore-keys --at OLD@latest --overwrite 'a key'", accept],
    ['e2d restore OLD@latest'],
  ]);
  expect(stepsFor(['abc'])).toEqual([[accept], ['e2d restore OLD@latest']]);
  expect(stepsFor(['a', 'bc'], { keysToWrite }).join()).not.toContain('restore-keys');
});

test.each(['differs', 'behind', 'malformed'] as const)(
  'S38: a history is not accepted while a member is measured as %s',
  (finding) => {
    const [a, b] = [member('a'), member('b')];
    const seat = { clusterId: 'c1', memberId: a.id, voters: [a, b] };
    const intact = { memberId: a.id, finding: 'intact', digest: 'x' } as const;
    const measurements = [intact, { memberId: b.id, finding, digest: null }];
    expect(() => refuseDifferingMembers({ seat, measurements, lowerIds: [] })).toThrow(
      'the data of b differs',
    );
    expect(() =>
      refuseDifferingMembers({ seat, measurements: [intact], lowerIds: [] }),
    ).not.toThrow();
    const alike = [intact, { ...intact, memberId: b.id }];
    expect(() => refuseDifferingMembers({ seat, measurements: alike, lowerIds: [a.id] })).toThrow(
      'of b',
    );
  },
);

test('no restore is offered if a member has the earlier data', () => {
  expect(stepsFor(['a', 'bc'], { earlierSides: [[member('a')]] }).join()).not.toContain('restore');
});

test('an unmanaged cluster gets the commands of etcdctl', () => {
  const [, second = [], restore] = stepsFor(['ac', 'b'], {}, false);
  expect(second[0]).toMatch(new RegExp(`^etcdctl --endpoints \\S+ move-leader ${member('b').id}$`));
  expect(second.join()).not.toContain('e2d node');
  expect(restore?.[0]).toMatch(/^e2d restore OLD@latest --unmanaged/);
});

test('S20: values appear only on request, and the data of a Secret needs another flag', async () => {
  const held = ['Zmlyc3Q=', 'c2Vjb25k'].map((password, index) => {
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: {}, data: { password } };
    return { mark: index + 1, revision: 5, value: Buffer.from(JSON.stringify(secret)) };
  });
  const keys = [{ key: '/registry/secrets/a/b', held: [...held, null] }];
  const listing = { columns: [['a'], ['b'], ['c']], keys, count: 1, renumbered: 0, isLikeLast: [] };
  const textWith = async (values: { showsSecrets: boolean } | null) =>
    (await renderKeys(listing, values)).join('\n');
  expect(await textWith(null)).toMatch(/value A, revision 5 +value B, revision 5 +missing/);
  expect(await textWith({ showsSecrets: false })).not.toMatch(/Zmlyc3Q|c2Vjb25k/);
  expect(await textWith({ showsSecrets: true })).toMatch(/Zmlyc3Q[\s\S]*c2Vjb25k/);
  expect(keysAsJson(listing).listed[0]?.states).toEqual([
    { kind: 'present', value: 'A', revision: 5 },
    { kind: 'present', value: 'B', revision: 5 },
    { kind: 'missing' },
  ]);
});
