import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { SpaceOutcome } from '../../../../../machines/defrag/outcomes.ts';
import type { BootstrapPlan } from '../../../../../machines/facts.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import {
  createEndpointPool,
  type EndpointPool,
} from '../../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { loadEtcd3 } from '../../../../../src/adapters/etcd/client/load-etcd3.ts';
import { blockerToCopy } from '../../../../../src/adapters/etcd/e2d-keys/client-lockout.ts';
import { writeClusterRecord } from '../../../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import {
  checkRestoreRequest,
  writeRestoreRequest,
} from '../../../../../src/adapters/etcd/e2d-keys/restore-request.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { freeSpace } from '../../../../../src/cluster/defrag/free-space.ts';
import { changeMembership } from '../../../../../src/cluster/membership/change-membership.ts';
import type { MembershipDeps } from '../../../../../src/cluster/membership/locked-work.ts';
import { peer, policy } from '../../../../support/builders.ts';
import {
  type EtcdCluster,
  emptyEtcdCluster,
  initialClusterOf,
  longDeadline,
  waitUntilEtcdHealthy,
} from '../../../../support/etcd-launcher.ts';

const quotaBytes = 16 * 1024 * 1024;
const record = { lineage: 'l1', requiredSize: 3 };

let cluster: EtcdCluster;
let endpoints: EndpointPool;
let endpoint: EtcdEndpoint;
let deps: MembershipDeps;

beforeAll(async () => {
  await loadEtcd3();
  cluster = await emptyEtcdCluster();
  const member = await cluster.addBlank();
  const flags = ['--quota-backend-bytes', String(quotaBytes)];
  member.start('new', initialClusterOf(cluster.members), flags);
  await waitUntilEtcdHealthy(member);
  endpoints = createEndpointPool(longDeadline);
  endpoint = endpoints.at(member.clientUrl);
  deps = {
    endpoint,
    endpoints,
    policy,
    requiredSize: 3,
    nodeName: 'a',
    peers: () => [peer('b')],
    clock: systemClock,
  };
  await writeClusterRecord(endpoint, record);
});

afterAll(async () => {
  endpoints.close();
  await cluster.stop();
});

const value = 'x'.repeat(100_000);

/** Overwrites `keys` different keys repeatedly until etcd runs out of space. */
async function fill(keys: number, keyPrefix = '/flood'): Promise<void> {
  const writeAll = async () => {
    for (let at = 0; at < 1_000; at += 1) await endpoint.put(`${keyPrefix}/${at % keys}`, value);
  };
  await expect(writeAll()).rejects.toMatchObject({ code: 'no-space' });
}

/** Fills the free space with new keys, then tries to free space. */
async function fillAndFreeSpace(round: number): Promise<SpaceOutcome> {
  await fill(1_000, `/flood/live${round}`);
  return freeSpace(deps);
}

describe('a full database', () => {
  test('accepts writes again after old revisions are compacted, and keeps current values', async () => {
    expect(await blockerToCopy(endpoint)).toBeNull();
    await fill(3);
    expect(await blockerToCopy(endpoint)).toContain('the database is full');
    expect(await freeSpace(deps)).toMatchObject({ kind: 'made', keptRevisions: 0 });
    await expect(endpoint.put('/after', 'x')).resolves.toBeDefined();
    expect((await endpoint.get('/flood/0'))?.value).toBe(value);
    expect((await endpoint.quotaUsage()).sizeBytes).toBeLessThan(quotaBytes / 2);
  });

  test('is reported as full if it holds only live data', async () => {
    // On a slow disk, large values leave gaps in the file, and these are reclaimed first.
    let outcome = await fillAndFreeSpace(1);
    for (let round = 2; outcome.kind === 'made' && round < 9; round += 1) {
      outcome = await fillAndFreeSpace(round);
    }
    const prefix = expect.stringMatching(/^\/flood\//);
    expect(outcome).toMatchObject({ kind: 'full', quotaBytes, prefixes: [{ prefix }] });
  });

  test('S10: allows membership changes although the lock cannot be written', async () => {
    const newMember = await cluster.addBlank();
    const add = { kind: 'addLearner', peerUrl: newMember.peerUrl } as const;
    const added = await changeMembership(add, deps);
    if (added.kind !== 'done') throw new Error(JSON.stringify(added));
    const { memberId } = added;
    const second = { ...add, peerUrl: 'http://127.0.0.1:9' } as const;
    expect(await changeMembership(second, deps)).toMatchObject({ refusal: { rule: 'S13' } });
    const removeGone = { kind: 'remove', memberId, ground: { kind: 'gone', heldMs: 1e6 } } as const;
    expect(await changeMembership(removeGone, deps)).toMatchObject({ refusal: { rule: 'S14' } });
    const { peerUrl } = newMember;
    const removeSameAddress = { ...removeGone, ground: { kind: 'sameAddress', peerUrl } } as const;
    expect(await changeMembership(removeSameAddress, deps)).toMatchObject({ kind: 'done' });
  });

  test('returns the existing cluster record to a caller that tries to write one', async () => {
    expect(await writeClusterRecord(endpoint, { ...record, lineage: 'l2' })).toEqual(record);
  });

  test('S2: accepts a rollback request, for one plan at a time', async () => {
    const members = [{ nodeId: 'n1', name: 'a', peerUrl: 'http://a:2380' }];
    const snapshot = { id: 's1', sha256: '1'.repeat(64), revision: 9, replaces: 'l1' };
    const plan: BootstrapPlan = { id: 'p1', coordinator: 'n1', members, snapshot };
    const later = { ...plan, id: 'p2' };
    await writeRestoreRequest(endpoint, plan);
    await expect(checkRestoreRequest(endpoint, plan)).resolves.toBeUndefined();
    await expect(checkRestoreRequest(endpoint, later)).rejects.toThrow(
      /no matching restore request/,
    );
    await writeRestoreRequest(endpoint, later);
    await expect(checkRestoreRequest(endpoint, later)).resolves.toBeUndefined();
    await expect(checkRestoreRequest(endpoint, plan)).rejects.toThrow(
      /no matching restore request/,
    );
  });

  test('accepts writes again once its keys are deleted', async () => {
    await endpoint.transact({
      conditions: [],
      success: [{ kind: 'delete', key: '/flood/', end: '/flood0' }],
    });
    expect(await freeSpace(deps)).toMatchObject({ kind: 'made' });
    await expect(endpoint.put('/after', 'y')).resolves.toBeDefined();
  });
});
