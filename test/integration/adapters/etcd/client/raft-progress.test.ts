import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import {
  type EtcdCluster,
  longDeadline,
  stableLeader,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../../support/etcd-launcher.ts';

let cluster: EtcdCluster;
const endpoints: EtcdEndpoint[] = [];

beforeAll(async () => {
  cluster = await startEtcdCluster(3, stableLeader);
  endpoints.push(
    ...cluster.members.map(({ clientUrl }) => createEtcdEndpoint(clientUrl, longDeadline)),
  );
  await Promise.all(cluster.members.map((one) => waitUntilEtcdHealthy(one)));
});

afterAll(async () => {
  for (const endpoint of endpoints) endpoint.close();
  await cluster.stop();
});

describe('the Raft progress report', () => {
  test('is available only from the leader, and covers every member', async () => {
    const results = await Promise.allSettled(
      endpoints.map((one) => one.raftProgress(longDeadline)),
    );
    const fulfilled = results.filter((result) => result.status === 'fulfilled');
    expect(fulfilled).toHaveLength(1);
    const { members } = await (endpoints[0] as EtcdEndpoint).memberList();
    const progress = fulfilled[0]?.value;
    expect(Object.keys(progress?.match ?? {}).sort()).toEqual(members.map(({ id }) => id).sort());
    expect(progress?.commit).toBeGreaterThan(0);
    for (const result of results) {
      if (result.status === 'rejected') expect(result.reason).toMatchObject({ code: 'not-leader' });
    }
  });

  test('fails as unavailable when nothing is listening', async () => {
    const unreachable = createEtcdEndpoint('http://127.0.0.1:9');
    await expect(unreachable.raftProgress()).rejects.toMatchObject({ code: 'unavailable' });
    unreachable.close();
  });
});
