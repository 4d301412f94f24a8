import { expect, test, vi } from 'vitest';
import { compareData } from '../../../../src/cluster/membership/compare-data.ts';
import { compareMembers } from '../../../../src/cluster/membership/compare-members.ts';
import { knownClientUrls } from '../../../../src/cluster/shared/probe-intervals.ts';
import { clientUrlOf, member, peer, status } from '../../../support/builders.ts';
import { ChartRun, prepared } from '../../../support/chart-run.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';

test('a standby node compares the members of the running cluster, and hashes none', async () => {
  const hashKv = vi.fn();
  const members = ['b', 'c'].map((name) => member(name));
  const serving = members.map(({ name }) =>
    scriptedEndpoint(clientUrlOf(name), {
      memberList: async () => ({ clusterId: 'c1', members }),
      status: async () => ({ ...status(name, { leaderId: 'mb' }), alarms: [] }),
      hashKv,
    }),
  );
  const peers = ['b', 'c'].map((name) => peer(name, { status: 'running', data: 'readable' }));
  const standby = new ChartRun()
    .done('prepare', prepared())
    .send({ type: 'gossip.changed', atMs: 0, peers });
  const compared = await compareMembers(
    scriptedPool(...serving),
    knownClientUrls(standby.snapshot),
  );
  expect(compared).toMatchObject({ members: [{ name: 'b' }, { name: 'c' }], differences: [] });
  expect(hashKv).not.toHaveBeenCalled();
});

test('hashes are compared only if history is compacted to the same revision', async () => {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  let hashCalls = 0;
  const serving = members.map(({ name }) =>
    scriptedEndpoint(clientUrlOf(name), {
      memberList: async () => ({ clusterId: 'c1', members }),
      status: async () => ({ ...status(name, { leaderId: 'mb' }), alarms: [] }),
      hashKv: async () => {
        if (name !== 'c') return { hash: 7, compactRevision: 5, revision: 900 };
        hashCalls += 1;
        // This member compacts slightly later than the others.
        return hashCalls === 1
          ? { hash: 8, compactRevision: 1, revision: 900 }
          : { hash: 7, compactRevision: 5, revision: 900 };
      },
    }),
  );
  const deps = { endpoints: scriptedPool(...serving), onHashing: () => undefined };
  const compared = await compareData(clientUrlOf('a'), deps);
  expect(compared.members.map(({ hash }) => hash)).toEqual([7, 7, 7]);
  expect(hashCalls).toBe(2);
});

test('S36: a check for corruption hashes one member at a time, and says so', async () => {
  const members = ['a', 'b'].map((name) => member(name));
  const steps: string[] = [];
  const serving = members.map(({ name }) =>
    scriptedEndpoint(clientUrlOf(name), {
      memberList: async () => ({ clusterId: 'c1', members }),
      status: async () => ({ ...status(name), alarms: [] }),
      hashKv: async () => {
        steps.push(`start ${name}`);
        await new Promise(setImmediate);
        steps.push(`end ${name}`);
        return { hash: 7, compactRevision: 5, revision: 900 };
      },
    }),
  );
  const onHashing = (notice: string) => steps.push(notice);
  await compareData(clientUrlOf('a'), { endpoints: scriptedPool(...serving), onHashing });
  const notice = expect.stringContaining('one member at a time');
  expect(steps).toEqual([notice, 'start a', 'end a', 'start b', 'end b']);
});
