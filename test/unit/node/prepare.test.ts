import { describe, expect, test } from 'vitest';
import type { Identity, PinnedPlan } from '../../../machines/facts.ts';
import { prepareNode } from '../../../src/node/prepare.ts';
import { hostCheck, identity } from '../../support/builders.ts';
import { type HostScript, nodeOn, runningEtcd } from './scripted-host.ts';

const abandonedStart = hostCheck({ abandonedStart: true });
const readable = hostCheck({ data: { kind: 'readable', member: null } });

function pinned(stage: PinnedPlan['stage']): PinnedPlan {
  return { stage, plan: { id: 'p1', coordinator: 'id-a', members: [] } };
}

function restoring(stage: PinnedPlan['stage']): PinnedPlan {
  const snapshot = { id: 's1', sha256: '0'.repeat(64), revision: 9 };
  return { stage, plan: { id: 'p1', coordinator: 'id-a', members: [], snapshot } };
}

/** An identity that matches the configuration, except for `changes`. */
async function savedIdentity(changes: Partial<Identity> = {}): Promise<Identity> {
  const { config } = await nodeOn({});
  const { urls, requiredSize } = config;
  return identity('a', { peerUrl: urls.peerAdvertise, requiredSize, ...changes });
}

async function prepare(script: HostScript) {
  const { resources, written } = await nodeOn(script);
  return { prepared: await prepareNode(resources, new AbortController().signal), written };
}

test('S16: a running etcd is adopted even if its binary is gone', async () => {
  const withoutEtcd = new Error('it is neither here nor to be had');
  const { prepared } = await prepare({ etcd: runningEtcd, withoutEtcd });
  expect(prepared).toMatchObject({ adoptedPid: runningEtcd.pid, lastEtcdVersion: null });
  await expect(prepare({ withoutEtcd })).rejects.toThrow(withoutEtcd.message);
});

test('S2: an adopted etcd that skipped the data comparison still has to do it', async () => {
  for (const isUncompared of [true, false]) {
    const etcd = isUncompared ? { ...runningEtcd, isUncompared } : runningEtcd;
    const { resources } = await nodeOn({ etcd });
    await prepareNode(resources, new AbortController().signal);
    expect(resources.hasYetToCompare).toBe(isUncompared);
  }
});

test('S22: gossip keys that change while etcd is being installed are still picked up', async () => {
  const { resources } = await nodeOn({});
  const steps: string[] = [];
  const gossipKeys = {
    follow: () => {
      steps.push('followed');
      return { unsubscribe: () => steps.push('left to the chart') };
    },
  };
  const findEtcd = async () => {
    steps.push('etcd is here');
    return { version: '3.6.14', last: null };
  };
  const host = { ...resources.host, findEtcd };
  const node = { ...resources, host, gossipKeys } as unknown as typeof resources;
  await prepareNode(node, new AbortController().signal);
  expect(steps).toEqual(['followed', 'etcd is here', 'left to the chart']);
});

test('S18: a founder awaits authentication until it has registered in any release', async () => {
  const member = await savedIdentity({ memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const founder = { ...member, awaitsAuth: true } as const;
  const script = { identity: founder, survey: readable };
  expect((await prepare(script)).prepared.identity).toEqual(founder);
  const { prepared, written } = await prepare({ ...script, hasRegistered: true });
  expect([prepared.identity, ...written]).toEqual([member, member]);
});

describe('a node’s identity', () => {
  test('is created and saved on the first start', async () => {
    const { prepared, written } = await prepare({});
    expect(prepared.identity).toMatchObject({ nodeId: '00000000000a', memberId: null, plan: null });
    expect(written).toEqual([prepared.identity]);
  });

  test('S7: a node that no peer depends on is new at every start: it may be a copy', async () => {
    const copied = await savedIdentity({ nodeId: 'of-the-original', name: 'node-of-the' });
    const { prepared, written } = await prepare({ identity: copied });
    expect(prepared.identity).toMatchObject({ nodeId: '00000000000a', name: 'node-00000000' });
    expect(written).toEqual([prepared.identity]);
    const member = { ...copied, memberId: 'ma', clusterId: 'c1' };
    expect((await prepare({ identity: member })).prepared.identity).toEqual(member);
  });

  test('S22: data without a state dir says where its cluster lists it', async () => {
    const member = { memberId: 'ma', clusterId: 'c1' };
    const at = async (listedAt: string, ...others: readonly string[]) => {
      const members = [listedAt, ...others].map((url) => ({ id: url, name: '', peerUrls: [url] }));
      const survey = hostCheck({ data: { kind: 'readable', member, listedAt, members } });
      return (await prepare({ survey })).prepared.identity;
    };
    const elsewhere = 'http://10.9.9.9:2380';
    const other = 'http://10.9.9.8:2380';
    expect(await at(elsewhere, other)).toMatchObject({ ...member, movedFrom: elsewhere });
    const { peerUrl } = await at('http://localhost:2380', other);
    expect(await at(peerUrl, other)).not.toHaveProperty('movedFrom');
    expect(await at(elsewhere), 'nobody can be asked').not.toHaveProperty('movedFrom');
  });

  test('S2: a spare gets a new ID but remembers the cluster that it stood by for', async () => {
    const standsBy = { clusterId: 'c1', names: ['x'] };
    const spare = await savedIdentity({ nodeId: 'before', standsBy });
    const { prepared } = await prepare({ identity: spare });
    expect(prepared.identity).toMatchObject({ nodeId: '00000000000a', standsBy });
  });

  test('data that was manually restored for another node must be restored again', async () => {
    const { plan } = restoring('launched');
    const snapshot = { id: 's1', sha256: '0'.repeat(64), revision: 9, isByHand: true } as const;
    const manualRestore = { stage: 'launched', plan: { ...plan, snapshot } } as const;
    const known = await savedIdentity({ plan: manualRestore, peerUrl: 'http://elsewhere:2380' });
    await expect(prepare({ identity: known, survey: readable })).rejects.toMatchObject({
      code: 'E2D_IDENTITY_CHANGED',
      remedy: expect.stringMatching(/e2d snapshot restore s1 --name \S+ --peer-addr \S+ -n \d/),
    });
  });

  test('a node that is not a member and has no plan can change its name', async () => {
    const { prepared } = await prepare({ identity: await savedIdentity(), name: 'other' });
    expect(prepared.identity.name).toBe('other');
  });

  test('a node that others count on for a plan is refused at another peer address', async () => {
    const plan = pinned('acknowledged');
    const known = await savedIdentity({ plan, peerUrl: 'http://elsewhere:2380' });
    await expect(prepare({ identity: known, survey: readable })).rejects.toMatchObject({
      code: 'E2D_IDENTITY_CHANGED',
    });
  });

  test.each([true, false])(
    'S22: a single member can move, and may be a copy unless its etcd had stopped: %s',
    async (hasEnded) => {
      const known = await savedIdentity({ memberId: 'ma', peerUrl: 'http://elsewhere:2380' });
      const { prepared } = await prepare({ identity: known, survey: readable, hasEnded });
      const { movedFrom, mayBeCopy = false } = prepared.identity;
      expect([movedFrom, mayBeCopy]).toEqual([known.peerUrl, !hasEnded]);
    },
  );

  test('S22: a moved member with peers remembers its old address until it returns', async () => {
    const changes = { memberId: 'ma', clusterId: 'c1', requiredSize: 3 };
    const known = await savedIdentity({ ...changes, peerUrl: 'http://elsewhere:2380' });
    const flags = { 'required-cluster-size': '3', 'bootstrap-addrs': '10.0.0.9' };
    const { prepared } = await prepare({ identity: known, survey: readable, flags });
    expect(prepared.identity).toMatchObject({ movedFrom: known.peerUrl, memberId: 'ma' });
    const copy = { ...prepared.identity, mayBeCopy: true } as const;
    const again = await prepare({ identity: copy, survey: readable, flags });
    expect(again.prepared.identity).toEqual(copy);
    const back = { ...copy, peerUrl: 'http://new:2380', movedFrom: copy.peerUrl };
    const returned = await prepare({ identity: back, survey: readable, flags });
    expect(returned.prepared.identity).toEqual({ ...known, peerUrl: copy.peerUrl });
  });

  test('S22: a disk that may be a copy is marked as such in the saved identity', async () => {
    const changes = { memberId: 'ma', clusterId: 'c1', requiredSize: 3 };
    const known = await savedIdentity({ ...changes, peerUrl: 'http://elsewhere:2380' });
    const flags = { 'required-cluster-size': '3', 'bootstrap-addrs': '10.0.0.9' };
    const script = { identity: known, survey: readable, hasEnded: false, flags };
    const { prepared, written } = await prepare(script);
    expect(prepared.identity).toMatchObject({ mayBeCopy: true });
    expect(written).toEqual([prepared.identity]);
  });

  test('a member keeps its identity when only its peer URL scheme changes', async () => {
    const known = await savedIdentity({ memberId: 'ma', clusterId: 'c1' });
    const secure = { ...known, peerUrl: known.peerUrl.replace('http:', 'https:') };
    const { prepared, written } = await prepare({ identity: secure });
    expect(prepared.identity).toEqual(known);
    expect(written).toEqual([known]);
    const planned = { ...secure, plan: pinned('launched') };
    await expect(prepare({ identity: planned, survey: readable })).rejects.toMatchObject({
      code: 'E2D_TLS_MIGRATION',
      remedy: expect.stringContaining('its previous TLS options'),
    });
  });

  test('S22: a member of a just-bootstrapped cluster can also change address', async () => {
    const plan = pinned('launched');
    const bootstrapped = await savedIdentity({
      plan,
      requiredSize: 3,
      peerUrl: 'http://elsewhere:2380',
    });
    const member = { memberId: 'ma', clusterId: 'c1' };
    const survey = hostCheck({ data: { kind: 'readable', member } });
    const flags = { 'required-cluster-size': '3', 'bootstrap-addrs': '10.0.0.9' };
    const { prepared } = await prepare({ identity: bootstrapped, survey, flags });
    const movedFrom = bootstrapped.peerUrl;
    expect(prepared.identity).toMatchObject({ ...member, movedFrom, lineage: 'p1', plan: null });
  });

  test('a member without data uses its new address and remembers its membership', async () => {
    const known = await savedIdentity({ memberId: 'ma', clusterId: 'c1' });
    const elsewhere = { ...known, peerUrl: 'http://elsewhere:2380' };
    const { identity: now } = (await prepare({ identity: elsewhere })).prepared;
    expect(now).toEqual({ ...known, movedFrom: elsewhere.peerUrl });
  });

  test('a node with data from a launched plan cannot change its name', async () => {
    const known = await savedIdentity({ plan: pinned('launched') });
    const script = { identity: known, survey: readable, name: 'other' };
    await expect(prepare(script)).rejects.toMatchObject({ code: 'E2D_IDENTITY_CHANGED' });
  });

  test('a member that is started with another size keeps its cluster’s size', async () => {
    const known = await savedIdentity({ memberId: 'ma', clusterId: 'c1', requiredSize: 3 });
    const { prepared } = await prepare({ identity: known, survey: readable });
    expect(prepared.identity.requiredSize).toBe(3);
  });

  test('S4: a restore continues even if the cluster had grown beyond -n', async () => {
    for (const stage of ['acknowledged', 'committed', 'launched'] as const) {
      const known = await savedIdentity({ plan: restoring(stage), requiredSize: 5 });
      const { prepared } = await prepare({ identity: known });
      expect(prepared.identity).toEqual(known);
      const { identity: withData } = (await prepare({ identity: known, survey: readable }))
        .prepared;
      expect(withData).toMatchObject({ nodeId: known.nodeId, requiredSize: 5 });
    }
  });

  test.each([
    ['address', { peerUrl: 'http://typo:2380' }],
    ['size', { requiredSize: 3 }],
    ['name', { name: 'typo' }],
  ])('a plan whose etcd never wrote data does not bind the node to a wrong %s', async (_, typo) => {
    for (const stage of ['acknowledged', 'committed', 'launched'] as const) {
      const known = await savedIdentity({ plan: pinned(stage), ...typo });
      const { prepared } = await prepare({ identity: known, name: 'a' });
      expect(prepared.identity).toMatchObject({ nodeId: '00000000000a', name: 'a', plan: null });
    }
  });

  test('a coordinator drops its plan but keeps the node ID that its peers wait for', async () => {
    const { stage, plan } = pinned('acknowledged');
    const members = ['a', 'b'].map((name) => ({ nodeId: `id-${name}`, name, peerUrl: name }));
    const known = await savedIdentity({ plan: { stage, plan: { ...plan, members } } });
    const { prepared } = await prepare({ identity: known, name: 'other' });
    expect(prepared.identity).toMatchObject({ nodeId: 'id-a', name: 'other', plan: null });
  });
});

describe('what a node finds at startup', () => {
  test('the data of an etcd that runs is readable, whatever its files look like', async () => {
    const survey = hostCheck({ data: { kind: 'unreadable', problem: 'torn' } });
    const { prepared } = await prepare({ survey, etcd: runningEtcd });
    expect(prepared).toMatchObject({ adoptedPid: 7, data: { kind: 'readable', member: null } });
  });

  test('S1: waits for data that it is not allowed to read, and gives a remedy', async () => {
    const data = { kind: 'unknown', problem: 'it is of user 0', remedy: 'chown' } as const;
    const identity = await savedIdentity({ memberId: 'ma' });
    const { prepared } = await prepare({ identity, survey: hostCheck({ data }) });
    expect(prepared).toMatchObject({ data, identity });
  });

  test('S4: an interrupted restore does not continue until its disk is available', async () => {
    const data = { kind: 'unknown', problem: 'its disk is not mounted' } as const;
    const identity = await savedIdentity({ plan: restoring('launched') });
    await expect(prepare({ identity, survey: hostCheck({ data }) })).rejects.toMatchObject({
      code: 'E2D_DISK',
    });
  });

  test('a launch that was cut short is made again', async () => {
    const known = await savedIdentity({ plan: pinned('launched') });
    const { prepared, written } = await prepare({ identity: known, survey: abandonedStart });
    expect(prepared.identity.plan?.stage).toBe('committed');
    expect(written).toEqual([prepared.identity]);
  });

  test('an etcd that runs is no launch that was cut short', async () => {
    const known = await savedIdentity({ plan: pinned('launched') });
    const script = { identity: known, survey: abandonedStart, etcd: runningEtcd };
    expect((await prepare(script)).prepared.identity.plan?.stage).toBe('launched');
  });

  test('a launch that left data stays launched', async () => {
    const known = await savedIdentity({ plan: pinned('launched') });
    const { prepared, written } = await prepare({ identity: known, survey: readable });
    expect(prepared.identity.plan?.stage).toBe('launched');
    expect(written).toEqual([]);
  });
});

describe('an interrupted restore', () => {
  test.each(['acknowledged', 'committed'] as const)('in stage %s is resumed', async (stage) => {
    const known = await savedIdentity({ plan: restoring(stage) });
    const { prepared, written } = await prepare({ identity: known, isStaged: true });
    expect(prepared.identity).toEqual(known);
    expect(written).toEqual([]);
  });

  test('whose data is not in place yet is launched again', async () => {
    const known = await savedIdentity({ plan: restoring('launched') });
    const { prepared, written } = await prepare({ identity: known, isStaged: true });
    expect(prepared.identity.plan?.stage).toBe('committed');
    expect(written).toEqual([prepared.identity]);
  });

  test.each([
    { stage: 'launched', etcd: null },
    { stage: 'launched', etcd: runningEtcd },
    { stage: 'acknowledged', etcd: null },
  ] as const)('S2: of lost data is off once that is back ($stage)', async ({ stage, etcd }) => {
    const known = await savedIdentity({ plan: restoring(stage) });
    const member = { memberId: 'ma', clusterId: 'c1' };
    const survey = hostCheck({ data: { kind: 'readable', member } });
    const { prepared, written } = await prepare({ identity: known, isStaged: true, survey, etcd });
    expect(prepared.identity).toEqual({ ...known, ...member, plan: null });
    expect(written).toEqual([prepared.identity]);
  });

  test('S2: acknowledged for a rollback is dropped; the cluster may have served', async () => {
    const snapshot = { id: 's1', sha256: '0'.repeat(64), revision: 9, replaces: 'l1' };
    const plan = { id: 'p1', coordinator: 'id-b', members: [], snapshot };
    const bound = { memberId: 'ma', clusterId: 'c1', lineage: 'l1' };
    const known = await savedIdentity({ ...bound, plan: { stage: 'acknowledged', plan } });
    const { prepared, written } = await prepare({ identity: known, survey: readable });
    expect(prepared.identity).toEqual({ ...known, plan: null });
    expect(written).toEqual([prepared.identity]);
  });

  test.each(['committed', 'launched'] as const)(
    'S2: %s, to leave a lineage, is not gone on with unless data has moved',
    async (stage) => {
      const { plan } = restoring(stage);
      const snapshot = { id: 's1', sha256: '0'.repeat(64), revision: 9, replaces: 'l1' };
      const bound = { stage, plan: { ...plan, snapshot } };
      const known = await savedIdentity({
        plan: bound,
        lineage: stage === 'committed' ? 'l1' : null,
      });
      const member = { memberId: 'ma', clusterId: 'c1' };
      const survey = hostCheck({ data: { kind: 'readable', member } });
      const { prepared, written } = await prepare({ identity: known, isStaged: true, survey });
      expect(prepared.identity).toEqual({ ...known, ...member, lineage: 'l1', plan: null });
      expect(written).toEqual([prepared.identity]);
      const moved = await prepare({ identity: known, isStaged: true });
      expect(moved.prepared.identity.plan?.stage).toBe('committed');
    },
  );

  test('whose data is in place stays launched', async () => {
    const known = await savedIdentity({ plan: restoring('launched') });
    const { prepared } = await prepare({ identity: known, isStaged: false, survey: readable });
    expect(prepared.identity.plan?.stage).toBe('launched');
  });
});
