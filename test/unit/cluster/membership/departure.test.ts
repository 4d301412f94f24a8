import { expect, test } from 'vitest';
import type { Member } from '../../../../machines/facts.ts';
import { readShortfall } from '../../../../src/cluster/membership/departure.ts';
import { clientUrlOf, member, status } from '../../../support/builders.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';

function shortfallOf(members: readonly Member[], signal: AbortSignal) {
  const endpoints = members.map(({ name }) =>
    scriptedEndpoint(clientUrlOf(name), {
      memberList: async () => ({ clusterId: 'c1', members }),
      status: async () => ({ ...status(name), alarms: [] }),
    }),
  );
  const everywhere = [scriptedEndpoint(clientUrlOf('removed'), {}), ...endpoints];
  const bounds = { signal, timeoutMs: 1_000 };
  // The plan was made while another replacement was still under way.
  const plan = { desiredSize: 5, remaining: 3, margin: 0 };
  return readShortfall(plan, { everywhere, endpoints: scriptedPool(...endpoints), bounds });
}

test('S24: the missing members are counted after the removal', async ({ signal }) => {
  const four = ['a', 'b', 'c', 'd'].map((name) => member(name));
  const learner = { ...member('e'), learner: true };
  expect(await shortfallOf(four, signal)).toEqual({ missing: 1, margin: 1 });
  expect(await shortfallOf([...four, learner], signal)).toEqual({ missing: 1, margin: 1 });
  expect(await shortfallOf([...four, member('e')], signal)).toBeNull();
  expect(await shortfallOf([], signal)).toBeNull();
});
