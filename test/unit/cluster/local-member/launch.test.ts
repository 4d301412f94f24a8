import { asapScheduler, of } from 'rxjs';
import { describe, expect, test } from 'vitest';
import type { Identity, Peer } from '../../../../machines/facts.ts';
import { refuseNeedlessRebuild } from '../../../../src/cluster/local-member/second-cluster.ts';
import { createEffects } from '../../../../src/node/effects.ts';
import { hostCheck, identity, peer } from '../../../support/builders.ts';
import { type HostScript, nodeOn } from '../../node/scripted-host.ts';

/** Returns the host operations that launching etcd performs. */
async function launchOn(
  script: HostScript,
  premise: 'data' | 'no-data' = 'no-data',
): Promise<readonly string[]> {
  const { resources, done } = await nodeOn(script);
  const launch = { clusterState: 'new', initialCluster: '', clusterToken: 't' } as const;
  const reason = { rule: 'S7', sentence: 'it was planned' } as const;
  const { signal } = new AbortController();
  await createEffects(resources).launchEtcd({ launch, name: 'a', premise, reason }, signal);
  return done;
}

test('what a first start left is moved aside before the next', async () => {
  const survey = hostCheck({ abandonedStart: true });
  expect(await launchOn({ survey })).toEqual(['clear', 'launch']);
});

test('existing data stays in place', async () => {
  const survey = hostCheck({ data: { kind: 'readable', member: null } });
  expect(await launchOn({ survey }, 'data')).toEqual(['launch']);
});

test('etcd is not started on data, or without, where it was decided otherwise', async () => {
  const refused = { code: 'E2D_DATA_CHANGED' };
  const survey = hostCheck({ data: { kind: 'readable', member: null } });
  await expect(launchOn({ survey }, 'no-data')).rejects.toMatchObject(refused);
  await expect(launchOn({}, 'data')).rejects.toMatchObject(refused);
  const unknown = hostCheck({ data: { kind: 'unknown', problem: 'no disk is mounted there' } });
  await expect(launchOn({ survey: unknown })).rejects.toThrow('no disk is mounted there');
});

interface PeerSetup {
  readonly peers: readonly Peer[];
  readonly own?: Identity;
}

describe('a manual restore that replaces a cluster', () => {
  const snapshot = { id: 's1', sha256: '0'.repeat(64), revision: 9, replaces: 'l1' };
  const plan = { id: 'p1', coordinator: 'id-a', members: [], snapshot };
  const restored = identity('a', { plan: { stage: 'launched', plan } });
  const survey = hostCheck({ data: { kind: 'readable', member: null } });
  const launch = { clusterState: 'new', initialCluster: '', clusterToken: 't' } as const;
  const reason = { rule: 'S9', sentence: 'it has data' } as const;

  async function launchWithPeers({ peers, own = restored }: PeerSetup) {
    const { resources: found, done } = await nodeOn({ identity: own, survey });
    const readOwner = async () => ({ memberId: 'ma', clusterId: 'c2' });
    const resources = { ...found, host: { ...found.host, readOwner } };
    const gossip = { peers$: () => of(peers) } as never;
    const effects = createEffects({ ...resources, gossip, scheduler: asapScheduler });
    const request = { launch, name: 'a', premise: 'data', reason } as const;
    await effects.launchEtcd(request, new AbortController().signal);
    return done;
  }

  test('is not started while the replaced cluster still serves (S2)', async () => {
    const serving = peer('b', { status: 'running', data: 'readable', lineage: 'l1' });
    await expect(launchWithPeers({ peers: [serving] })).rejects.toMatchObject({
      code: 'E2D_DATA_AT_STAKE',
      message: expect.stringMatching(
        /^Refusing to start a second cluster .*, which b still serves/,
      ),
    });
    expect(await launchWithPeers({ peers: [{ ...serving, status: 'starting' }] })).toEqual([
      'launch',
    ]);
    expect(await launchWithPeers({ peers: [{ ...serving, lineage: 'l2' }] })).toEqual(['launch']);
  });

  test('is not started alongside another cluster that was restored the same way (S7)', async () => {
    const mine = { id: 's1', sha256: '1'.repeat(64), revision: 9, isByHand: true } as const;
    const planned = (id: string) => ({ id, coordinator: 'id-a', members: [], snapshot: mine });
    const own = identity('a', {
      parentLineage: 'l1',
      plan: { stage: 'launched', plan: planned('p1') },
    });
    const proposal = { nonce: 'n', nodeIds: ['id-b'], snapshot: mine };
    const twin = peer('b', { plan: { id: 'p2', stage: 'launched', proposal } });
    const refused = { code: 'E2D_DATA_AT_STAKE', message: expect.stringContaining('so was b') };
    await expect(launchWithPeers({ peers: [twin], own })).rejects.toMatchObject(refused);
    const begun = peer('b', { status: 'running', data: 'readable', parentLineage: 'l1' });
    await expect(launchWithPeers({ peers: [begun], own })).rejects.toMatchObject(refused);
    expect(await launchWithPeers({ peers: [peer('b')], own })).toEqual(['launch']);
    const fromFile = identity('a', { plan: own.plan });
    const settled = peer('b', { status: 'running', data: 'readable', lineage: 'l2' });
    await expect(launchWithPeers({ peers: [settled], own: fromFile })).rejects.toMatchObject({
      code: 'E2D_DATA_AT_STAKE',
      message: expect.stringContaining(
        'from a snapshot of unknown origin, and b is already serving',
      ),
    });
    const joined = { ...settled, clusterId: 'c2' };
    expect(await launchWithPeers({ peers: [joined], own: fromFile }), 'of our own').toEqual([
      'launch',
    ]);
  });
});

describe('a rebuild that has not served yet (S15)', () => {
  const snapshot = {
    id: 's',
    sha256: '0'.repeat(64),
    revision: 9,
    replaces: 'l1',
    isRebuild: true,
  };
  const plan = { id: 'p1', coordinator: 'id-a', members: [], snapshot };
  const own = identity('a', { plan: { stage: 'launched', plan } });
  const former = peer('b', { status: 'starting', data: 'readable', lineage: 'l1' });
  const blocked = () => Promise.reject(new Error('blocked'));

  function checkNextTo(other: Peer, answer: () => Promise<unknown>) {
    return refuseNeedlessRebuild({
      host: { readIdentity: async () => own },
      gossip: { peers: () => [other] },
      endpoints: { at: () => ({ status: answer, linearizableRead: answer }) },
    } as never);
  }

  test.each([
    ['its etcd', former, async () => ({})],
    ['only gossip', { ...former, status: 'running' }, blocked],
  ] as const)('is not started if %s shows that an old member has quorum', (_, other, answer) =>
    expect(checkNextTo(other, answer)).rejects.toThrow('b reports that the original cluster'),
  );

  test.each([
    ['has no quorum', former],
    ['had quorum until it failed', { ...former, status: 'running', liveness: 'failed' }],
    ['serves another lineage', { ...former, status: 'running', lineage: 'l2' }],
  ] as const)('is started next to a node that %s', (_, other) =>
    expect(checkNextTo(other, blocked)).resolves.toBeUndefined(),
  );
});
