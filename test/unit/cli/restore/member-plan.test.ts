import { describe, expect, test } from 'vitest';
import type { NodeConfig } from '../../../../src/base/config/node-config.ts';
import { type MembersGiven, memberPlanOf } from '../../../../src/cli/restore/member-plan.ts';

const own = 'http://10.0.0.1:2380';
const three = `a=${own},b=http://10.0.0.2:2380,c=http://10.0.0.3:2380`;

function memberPlan(
  overrides: Partial<MembersGiven>,
  name: string | null = null,
  requiredSize = 3,
) {
  const config = { name, requiredSize, urls: { peerAdvertise: own } } as NodeConfig;
  const defaults = { initialCluster: undefined, token: undefined, isLatest: false };
  return memberPlanOf({ ...defaults, generateToken: () => 'drawn', ...overrides }, config, null);
}

describe('the member plan of a manual restore', () => {
  test('has one node with its own name and a random token', () => {
    const members = [{ name: 'm1', peerUrl: own }];
    expect(memberPlan({}, 'm1', 1)).toEqual({ token: 'drawn', name: 'm1', members });
    expect(memberPlan({ token: 'given' }, 'm1')).toMatchObject({ token: 'given', members });
  });

  test('has several nodes, and identifies this one by its peer URL', () => {
    const found = memberPlan({ initialCluster: `${three}/`, token: 'given' });
    expect(found).toMatchObject({ token: 'given', name: 'a' });
    expect(found.members.map(({ peerUrl }) => peerUrl)).toContain('http://10.0.0.3:2380');
  });

  test.each<[Partial<MembersGiven>, string | null, RegExp]>([
    [{ initialCluster: three }, null, /requires an --initial-cluster-token .* such as drawn\./],
    [
      { initialCluster: three, token: 't', isLatest: true },
      null,
      /"latest" or a time may select a different restore point/,
    ],
    [{ initialCluster: three, token: 't' }, 'b', /names this node a, but --name is b\./],
    [{ initialCluster: `a=${own}`, token: 't' }, null, /lists 1 member, but -n is 3\./],
    [
      { initialCluster: three.replace(own, 'http://10.9.9.9:2380'), token: 't' },
      null,
      /does not include this node's peer URL http:\/\/10\.0\.0\.1:2380/,
    ],
    [{ initialCluster: three.replace('b=', 'a='), token: 't' }, null, /lists a member twice\./],
  ])('%j is refused', (overrides, name, message) => {
    expect(() => memberPlan(overrides, name)).toThrow(message);
  });
});
