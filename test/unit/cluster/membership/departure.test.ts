import { expect, test } from 'vitest';
import type { Member } from '../../../../machines/facts.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import { readShortfall, requestDeparture } from '../../../../src/cluster/membership/departure.ts';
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

/** Requests the replacement of `b`, while etcd raises its alarm again after `returns` disarms. */
async function replaceDespiteAlarm(returns: number, signal: AbortSignal) {
  const record = { format: 1, lineage: 'oak', requiredSize: 3 };
  const state = { alarms: [{ memberId: 'b', kind: 'corrupt' }], disarms: 0, isStored: false };
  const etcd = scriptedEndpoint(clientUrlOf('a'), {
    status: async () => ({ ...status('a'), alarms: state.alarms }),
    memberList: async () => ({ clusterId: 'c1', members: [member('a'), member('b')] }),
    async disarm() {
      state.disarms += 1;
      if (state.disarms > returns) state.alarms = [];
    },
    async raise(alarm) {
      state.alarms = [alarm];
    },
    async transact({ conditions }) {
      if (state.alarms.length > 0) throw new EtcdError('corrupt', 'corrupt cluster');
      state.isStored = conditions.length > 0;
      const found = [[{ value: JSON.stringify(record), modRevision: '5' }], []];
      return { succeeded: true, revision: '5', found };
    },
  });
  const plan = { leaving: { id: 'b', name: 'b', mayReturn: true }, disarmsThrough: etcd };
  const cluster = { etcd, bounds: { signal, timeoutMs: 1_000 } };
  const failure = await requestDeparture(plan, { by: 'ops', at: new Date(0) }, cluster).catch(
    (error) => error.code,
  );
  return { ...state, failure };
}

test('a replacement disarms a corrupt alarm that returns before the request is stored', async ({
  signal,
}) => {
  expect(await replaceDespiteAlarm(2, signal)).toEqual({
    alarms: [],
    disarms: 3,
    isStored: true,
    failure: undefined,
  });
});

test('a replacement gives up on an alarm that always returns', async ({ signal }) => {
  expect(await replaceDespiteAlarm(Infinity, signal)).toMatchObject({
    alarms: [{ memberId: 'b', kind: 'corrupt' }],
    isStored: false,
    failure: 'corrupt',
  });
});
