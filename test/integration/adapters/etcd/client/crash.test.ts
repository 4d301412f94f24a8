import { beforeAll, expect, test } from 'vitest';
import type { MembershipChange } from '../../../../../machines/membership/evidence.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { createEndpointPool } from '../../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { loadEtcd3 } from '../../../../../src/adapters/etcd/client/load-etcd3.ts';
import { lockKey } from '../../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { changeMembership } from '../../../../../src/cluster/membership/change-membership.ts';
import { longDeadline, startEtcdCluster } from '../../../../support/etcd-launcher.ts';
import { killPoints } from '../../../../support/samples.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

beforeAll(loadEtcd3);

/** Forwards the first `calls` calls. After that nothing reaches etcd, as if the caller had died. */
function crashingAfter(calls: number, endpoint: EtcdEndpoint): EtcdEndpoint {
  let remaining = calls;
  const forward = <A extends unknown[], T>(call: (...args: A) => Promise<T>) => {
    return (...args: A): Promise<T> => {
      remaining -= 1;
      return remaining >= 0 ? call(...args) : Promise.reject(new EtcdError('unavailable', 'died'));
    };
  };
  return {
    ...endpoint,
    memberList: forward(endpoint.memberList),
    addLearner: forward(endpoint.addLearner),
    transact: forward(endpoint.transact),
    grantLease: forward(endpoint.grantLease),
    revokeLease: forward(endpoint.revokeLease),
  };
}

/**
 * A membership change makes these calls: two leases, lock, list, record, request, list, unlock,
 * revoke.
 */
const crashPoints = [1, 2, 3, 4, 5, 6, 7];

test.concurrent.each(killPoints(crashPoints))(
  'if a node dies after call %i of a membership change, another node can complete it',
  async (calls) => {
    const cluster = await startEtcdCluster(1);
    const endpoints = createEndpointPool(longDeadline);
    try {
      const endpoint = endpoints.at(cluster.member(0).clientUrl);
      const { peerUrl } = await cluster.addBlank();
      const add: MembershipChange = { kind: 'addLearner', peerUrl };
      const policy = {
        healthCheckTimeoutMs: 1_000,
        learnerTimeoutMs: 1_000,
        maxRemovalsPerHour: 3,
        learnerLagMaxEntries: 100,
      };
      const deps = { endpoints, peers: () => [alivePeer(peerUrl)], requiredSize: 2, policy };
      const crashing = crashingAfter(calls, endpoint);
      await changeMembership(add, {
        ...deps,
        endpoint: crashing,
        nodeName: 'dying',
        clock: systemClock,
      });

      const next = await waitUntil(
        async () => {
          const outcome = await changeMembership(add, {
            ...deps,
            endpoint,
            nodeName: 'next',
            clock: systemClock,
          });
          return outcome.kind !== 'busy' && outcome;
        },
        { what: 'the lock passes to the next holder', withinMs: 20_000 },
      );
      expect(next.kind).toBe(calls < 6 ? 'done' : 'refused');
      const { members } = await endpoint.memberList();
      expect(members.filter(({ learner }) => learner).map(({ peerUrls }) => peerUrls)).toEqual([
        [peerUrl],
      ]);
      expect(await endpoint.get(lockKey)).toBeNull();
    } finally {
      endpoints.close();
      await cluster.stop();
    }
  },
);

function alivePeer(peerUrl: string) {
  return {
    nodeId: 'b',
    name: 'b',
    liveness: 'alive',
    peerUrl,
    clientUrl: '',
    requiredSize: 2,
    status: 'planning',
    data: 'none',
    clusterId: null,
    lineage: null,
    plan: null,
    unreachable: [],
    etcdVersion: '',
    e2dVersion: '',
  } as const;
}
