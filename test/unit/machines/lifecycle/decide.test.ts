import { describe, expect, test } from 'vitest';
import type { ClusterDesiredState } from '../../../../machines/desired-state.ts';
import type { ClusterAnswer, Identity, Member } from '../../../../machines/facts.ts';
import { generatedNodeName } from '../../../../machines/lifecycle/admission.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import type { LifecycleFacts } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { identity, lifecycleFacts, member, peer } from '../../../support/builders.ts';

type Answering = Extract<ClusterAnswer, { kind: 'answers' }>;

const newPeers = [peer('b'), peer('c')];
const readable = { kind: 'readable', member: null } as const;
const older = { ...readable, logEnd: { term: 2, index: 5 }, reached: 9 } as const;
const currentCopyAt = (name: string, index: number, term = 2) =>
  peer(name, { data: 'readable', clusterId: 'c1', log: { term, index, isOlder: false } });
const olderCopyAt = (name: string, index: number, term = 2) =>
  peer(name, { data: 'readable', clusterId: 'c1', log: { term, index, isOlder: true } });
const lostDiskPeer = (name: string) => peer(name, { data: 'lost', clusterId: 'c1' });
const unreadable = { kind: 'unreadable', problem: 'no log' } as const;
const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
const singleNode = identity('a', { requiredSize: 1 });

function clusterAnswer(changes: Partial<Answering> = {}): Answering {
  return {
    kind: 'answers',
    clusterId: 'c1',
    members: [member('a'), member('b'), member('c')],
    answering: ['mb', 'mc'],
    record: { lineage: 'l1', requiredSize: 3 },
    ...changes,
  };
}

const formerMember = {
  kind: 'none',
  lost: { memberId: 'ma', clusterId: 'c0', requiredSize: 3, rememberedIn: '/mark' },
} as const;

function planned(stage: 'acknowledged' | 'committed' | 'launched'): Identity {
  return identity('a', {
    plan: { stage, plan: { id: 'p1', coordinator: 'id-a', members: [] } },
  });
}

const secure = (name: string) => member(name, { peerUrls: [`https://${name}:2380`] });
const threeOthers = (size: ClusterDesiredState) =>
  clusterAnswer({
    members: [member('b'), member('c'), member('d')],
    answering: ['mb', 'mc', 'md'],
    record: { lineage: 'l1', ...size },
  });
const withoutA = clusterAnswer({ members: [member('b'), member('c')] });

const several: ClusterAnswer = {
  kind: 'several',
  clusters: [
    { clusterId: 'c1', requiredSize: 3, names: ['b', 'c'] },
    { clusterId: 'c2', requiredSize: null, names: ['x', 'y'] },
  ],
};

const undiscovered = ['--peer-discovery dns has yet to tell where the others are'];
const serving = (name: string, clusterId: string) =>
  peer(name, { status: 'running', data: 'readable', clusterId });

/** One entry per row of the decision table: the facts and the expected decision. */
const rows: readonly [string, Partial<LifecycleFacts>, string][] = [
  // The node has its own data.
  [
    'data, and the cluster lists this member',
    { data: readable, identity: known, answer: clusterAnswer() },
    'act restart-existing S2',
  ],
  ['data, no cluster answers', { data: readable, identity: known }, 'act restart-existing S9'],
  ['data, unknown identity, no answer', { data: readable }, 'act restart-existing S9'],
  [
    'data, and the backup store has a snapshot',
    { data: readable, store: 'snapshot', peers: newPeers },
    'act restart-existing S9',
  ],
  [
    'data, and the store cannot be read',
    { data: readable, store: 'unreadable' },
    'act restart-existing S9',
  ],
  ['data, all peers without data', { data: readable, peers: newPeers }, 'act restart-existing S9'],
  [
    'this node’s etcd is already running',
    { data: readable, identity: known, adoptedPid: 7, answer: withoutA },
    'act restart-existing S16',
  ],
  [
    'data, own member was removed',
    { data: readable, identity: known, answer: withoutA },
    'act join S3 removed',
  ],
  [
    'S11: data, own member was removed, and its seat is taken',
    {
      data: readable,
      identity: known,
      answer: clusterAnswer({ members: [member('b'), member('c'), member('d')] }),
    },
    'wait S11',
  ],
  [
    'S13: data, own member was removed, and another joins just now',
    {
      data: readable,
      identity: known,
      answer: clusterAnswer({ members: [member('b'), member('d', { learner: true })] }),
    },
    'wait S13',
  ],
  [
    'data, own member was removed, its address is listed',
    { data: readable, identity: { ...known, memberId: 'old' }, answer: clusterAnswer() },
    'act remove-dead-then-rejoin S12 removed',
  ],
  [
    'data, unknown member id, etcd said it was removed',
    { data: readable, removedByCluster: true, answer: withoutA },
    'act join S3 removed',
  ],
  [
    'data, etcd reported its removal, no cluster responds',
    { data: readable, identity: known, removedByCluster: true },
    'wait S1',
  ],
  [
    'data, etcd said it was removed, the cluster lists it',
    { data: readable, identity: known, removedByCluster: true, answer: clusterAnswer() },
    'act restart-existing S2',
  ],
  [
    'S22: data, and only an unrelated cluster answers',
    { data: readable, identity: known, answer: clusterAnswer({ clusterId: 'c2' }) },
    'act restart-existing S9',
  ],
  [
    'readable data, and the machine has lost the address of the node',
    { data: readable, identity: known, lostAddress: 'no 10.0.0.4' },
    'refuse S22',
  ],
  [
    'S22: another program has the address of our etcd',
    { data: readable, identity: known, occupied: 'a:2379 is taken by process 1' },
    'ask S22',
  ],
  [
    'our own etcd has its address',
    { data: readable, identity: known, adoptedPid: 7, occupied: 'a:2379 is taken by process 7' },
    'act restart-existing S16',
  ],
  [
    'data of a cluster that another took the place of, which does not answer',
    { data: readable, identity: known, successor: 'c2' },
    'ask S15',
  ],
  [
    'data of the cluster that took the place of another',
    { data: readable, identity: known, successor: 'c1' },
    'act restart-existing S9',
  ],
  // An older copy of the data.
  [
    'an older copy beside a whole one, and a member that lost its disk and its state dir',
    {
      data: { ...older, members: [{ id: 'mc', name: 'c', peerUrls: [] }] },
      identity: known,
      peers: [currentCopyAt('b', 9), peer('c', { wasMember: true, lostMember: 'mc' })],
    },
    'act restart-existing S9',
  ],
  [
    'an older copy beside a whole one, and a new machine in the place of the third',
    { data: older, identity: known, peers: [currentCopyAt('b', 9), peer('c')] },
    'ask S2',
  ],
  ['an older copy, nobody answers', { data: older, identity: known }, 'wait S2'],
  [
    'an older copy, the third log is not known',
    { data: older, identity: known, peers: [currentCopyAt('b', 9)] },
    'wait S2',
  ],
  [
    'an older copy beside whole ones, who have a quorum',
    { data: older, identity: known, peers: [currentCopyAt('b', 9), currentCopyAt('c', 4)] },
    'wait S2',
  ],
  [
    'an older copy that has the most beside whole ones who could do without it',
    { data: older, identity: known, peers: [currentCopyAt('b', 4), currentCopyAt('c', 4)] },
    'wait S2',
  ],
  [
    'an older copy beside one that has more, and a lesser one',
    { data: older, identity: known, peers: [currentCopyAt('b', 9), olderCopyAt('c', 4)] },
    'act restart-existing S9',
  ],
  [
    'an older copy, a peer with more data, and a better copy',
    { data: older, identity: known, peers: [currentCopyAt('b', 9), olderCopyAt('c', 6)] },
    'wait S2',
  ],
  [
    'an older copy beside one of a later term, and a longer log',
    { data: older, identity: known, peers: [currentCopyAt('b', 1, 3), olderCopyAt('c', 9, 1)] },
    'act restart-existing S9',
  ],
  [
    'an older copy that has the most, beside a whole one that lacks some',
    { data: older, identity: known, peers: [currentCopyAt('b', 4), olderCopyAt('c', 4)] },
    'act restart-existing S9',
  ],
  [
    'an older copy beside a whole one that lacks some, and the most complete one',
    { data: older, identity: known, peers: [currentCopyAt('b', 4), olderCopyAt('c', 6)] },
    'wait S2',
  ],
  [
    'an older copy beside the like, the others ahead',
    { data: older, identity: known, peers: [olderCopyAt('b', 6), olderCopyAt('c', 6)] },
    'wait S2',
  ],
  [
    'an older copy beside the like, one of them ahead',
    { data: older, identity: known, peers: [olderCopyAt('b', 6), olderCopyAt('c', 4)] },
    'act restart-existing S9',
  ],
  [
    'an older copy beside the like, all the same: the first two by id',
    { data: older, identity: known, peers: [olderCopyAt('b', 5), olderCopyAt('c', 5)] },
    'act restart-existing S9',
  ],
  [
    'an older copy beside the like and a lost disk',
    { data: older, identity: known, peers: [olderCopyAt('b', 6), lostDiskPeer('c')] },
    'ask S2',
  ],
  [
    'an older copy, a lagging peer, and a lost disk that had the later writes',
    { data: older, identity: known, peers: [currentCopyAt('b', 7), lostDiskPeer('c')] },
    'ask S2',
  ],
  [
    'the same, and the other one has it too',
    { data: older, identity: known, peers: [currentCopyAt('b', 9), lostDiskPeer('c')] },
    'act restart-existing S9',
  ],
  [
    'an older copy beside nodes of the cluster that ours was restored from',
    {
      data: older,
      identity: known,
      peers: [
        { ...currentCopyAt('b', 1), clusterId: 'c0' },
        { ...lostDiskPeer('c'), clusterId: 'c0' },
      ],
    },
    'wait S2',
  ],
  [
    'an older copy, alone by design',
    { data: older, identity: singleNode },
    'act restart-existing S9',
  ],
  [
    'an older copy, the cluster answers without it',
    { data: older, identity: known, answer: clusterAnswer() },
    'act remove-dead-then-rejoin S2 removed',
  ],
  [
    'an older copy that etcd runs on already',
    { data: older, identity: known, adoptedPid: 7 },
    'act restart-existing S16',
  ],
  // A spare node was restarted while the cluster is down.
  [
    'all nodes present, but this node was a standby for a cluster',
    {
      identity: identity('a', { standsBy: { clusterId: 'c1', names: ['x', 'y', 'z'] } }),
      peers: newPeers,
    },
    'ask S2',
  ],
  // A machine remembers a backup store, but may have been started without it.
  ...(['none', 'empty'] as const).map((store): (typeof rows)[number] => {
    const backup = { storeUrl: 's3://b', rememberedIn: '/mark' };
    const data = { kind: 'none', backup } as const;
    const outcome = store === 'none' ? 'ask S1' : 'act bootstrap-new S7';
    return [
      `all are here, snapshots are remembered, store: ${store}`,
      { data, store, peers: newPeers },
      outcome,
    ];
  }),
  // Machines remember another cluster, which may still have other members.
  [
    'all nodes present and empty, but two belonged to a cluster of three',
    { data: formerMember, peers: [peer('b', { wasMember: true }), peer('d')] },
    'ask S8',
  ],
  [
    'a new machine beside two that had a part in a cluster of three',
    { peers: [peer('a', { wasMember: true }), peer('b', { wasMember: true })] },
    'ask S8',
  ],
  [
    'all members of the former cluster have lost their data',
    { data: formerMember, peers: newPeers.map((one) => ({ ...one, wasMember: true })) },
    'act bootstrap-new S7',
  ],
  // Data that cannot be read.
  ['unreadable data, nobody answers', { data: unreadable }, 'wait S2'],
  [
    'unreadable data, no cluster responds, all peers empty',
    { data: unreadable, peers: newPeers },
    'ask S2',
  ],
  [
    'unreadable data, and a peer with data that may be good',
    { data: unreadable, peers: [peer('b', { data: 'readable' })] },
    'wait S2',
  ],
  ['unreadable data, alone by design', { data: unreadable, identity: singleNode }, 'ask S2'],
  [
    'unreadable data, own dead member listed',
    { data: unreadable, identity: known, answer: clusterAnswer() },
    'act remove-dead-then-rejoin S12 unreadable',
  ],
  [
    'unreadable data, own member not listed',
    { data: unreadable, answer: withoutA },
    'act join S13 unreadable',
  ],
  // No data, a cluster answers.
  [
    'no data, an entry has our address, and its machine has moved with its data',
    {
      answer: clusterAnswer(),
      peers: [peer('a', { data: 'readable', peerUrl: 'http://moved:2380' })],
    },
    'wait S12',
  ],
  [
    'no data, an entry has our address and is silent',
    { answer: clusterAnswer() },
    'act remove-dead-then-rejoin S12',
  ],
  [
    'no data, and a reachable member has our address',
    { answer: clusterAnswer({ answering: ['ma', 'mb'] }) },
    'ask S12',
  ],
  ['no data, no entry, fewer than required', { answer: withoutA }, 'act join S13'],
  [
    'no data, no entry, a member elsewhere has our name',
    { answer: clusterAnswer({ members: [member('b'), { ...member('c'), name: 'a' }] }) },
    'ask S7',
  ],
  [
    'no data, no entry, all members present',
    { answer: clusterAnswer({ members: [member('b'), member('c'), member('d')] }) },
    'wait S11',
  ],
  [
    'no data, no entry, all there by the word of a member: a client deleted the record',
    {
      identity: identity('a', { requiredSize: 5 }),
      answer: { ...threeOthers({ requiredSize: 3 }), record: null },
      peers: [{ ...serving('b', 'c1'), requiredSize: 3 }],
    },
    'ask S22',
  ],
  [
    'lost disk, no entry, all there by the word of a member: a client deleted the record',
    {
      identity: { ...known, requiredSize: 5 },
      answer: { ...threeOthers({ requiredSize: 3 }), record: null },
      peers: [{ ...serving('b', 'c1'), requiredSize: 3 }],
    },
    'wait S11',
  ],
  [
    'no data, no entry, another learner is being added',
    { answer: clusterAnswer({ members: [member('b'), member('d', { learner: true })] }) },
    'wait S13',
  ],
  [
    'S22: lost disk, and only an unrelated cluster responds',
    { identity: known, answer: clusterAnswer({ clusterId: 'c2' }) },
    'wait S8',
  ],
  [
    'lost disk, cluster answers',
    { identity: known, answer: clusterAnswer() },
    'act remove-dead-then-rejoin S12',
  ],
  [
    'no data, all nodes here, a cluster answers: it is joined',
    { peers: newPeers, answer: withoutA },
    'act join S13',
  ],
  // The cluster has a different size. Its own record is authoritative.
  [
    'S22: the reachable cluster never had the size that this new node expects',
    { answer: threeOthers({ requiredSize: 5, formerSizes: [1] }) },
    'ask S22',
  ],
  [
    'the answering cluster had that size once',
    { answer: threeOthers({ requiredSize: 5, formerSizes: [1, 3] }) },
    'act join S13',
  ],
  [
    'this machine has lost the disk of a member of the answering cluster',
    {
      data: { kind: 'none', lost: { memberId: 'ma', clusterId: 'c1', rememberedIn: '/mark' } },
      answer: threeOthers({ requiredSize: 5 }),
    },
    'act join S13',
  ],
  [
    'S2: a lone copy from before the cluster grew, with its old state directory',
    { data: { ...older, votersThen: 3 }, identity: { ...known, requiredSize: 1 } },
    'wait S2',
  ],
  [
    'the answering cluster was made for a larger size, and has room',
    { identity: known, answer: threeOthers({ requiredSize: 5 }) },
    'act join S13',
  ],
  [
    'the answering cluster is to grow by an order',
    { answer: threeOthers({ requiredSize: 3, wantedSize: 5 }) },
    'act join S13',
  ],
  [
    'S25: the answering cluster has a free place, and asked this member to leave',
    {
      data: readable,
      identity: known,
      answer: threeOthers({ requiredSize: 5, leaving: [{ id: 'ma', name: 'a' }] }),
    },
    'wait S25',
  ],
  [
    'the answering cluster is to shrink by an order',
    { answer: threeOthers({ requiredSize: 5, wantedSize: 3 }) },
    'wait S11',
  ],
  [
    'a running peer is of a cluster of another size, which does not answer',
    { peers: [peer('b', { status: 'running', requiredSize: 5 })] },
    'wait S2',
  ],
  [
    'a member restarts, whatever size gossip alone speaks of',
    {
      data: readable,
      identity: known,
      peers: [peer('b', { status: 'running', requiredSize: 5 })],
    },
    'act restart-existing S9',
  ],
  [
    'S22: one running peer wants another size, one wants ours',
    {
      peers: [
        peer('b', { status: 'running', requiredSize: 5 }),
        peer('c', { status: 'running', data: 'readable' }),
      ],
    },
    'wait S2',
  ],
  ['S22: a new node, and several clusters answer alike', { answer: several }, 'ask S22'],
  [
    'S22: a new node, and one of two clusters answers',
    {
      answer: { kind: 'silent', candidate: 'c1' },
      peers: [serving('b', 'c1'), serving('x', 'c2')],
    },
    'wait S22',
  ],
  [
    'S22: data, and several clusters answer alike',
    { data: readable, answer: several },
    'act restart-existing S9',
  ],
  [
    'a peer that is not running wants another size',
    { peers: [peer('b', { requiredSize: 5 }), peer('c')] },
    'wait S7',
  ],
  // The node has no data, and no cluster answers.
  ['lost disk, nobody answers', { identity: known, peers: newPeers }, 'wait S8'],
  [
    'lost disk after the plan was launched',
    { identity: planned('launched'), peers: newPeers },
    'wait S8',
  ],
  ['lost disk, alone by design', { identity: { ...known, requiredSize: 1 } }, 'ask S8'],
  [
    'lost disk and state, started without -n',
    {
      identity: { ...identity('a'), requiredSize: 1 },
      data: { kind: 'none', lost: { memberId: 'ma', clusterId: 'c1', requiredSize: 3 } },
    },
    'ask S8',
  ],
  ['a peer lost its disk', { peers: [peer('b', { data: 'lost' }), peer('c')] }, 'wait S8'],
  ['a peer has data', { peers: [peer('b', { data: 'readable' }), peer('c')] }, 'wait S2'],
  [
    'a peer that failed has data',
    { peers: [peer('b', { data: 'readable', liveness: 'failed' }), peer('c'), peer('d')] },
    'wait S2',
  ],
  [
    'a peer that left has data',
    { peers: [peer('b', { data: 'readable', liveness: 'left' }), peer('c'), peer('d')] },
    'wait S2',
  ],
  [
    'a peer has data that cannot be read',
    { peers: [peer('b', { data: 'unreadable' }), peer('c')] },
    'wait S2',
  ],
  ['a peer is running', { peers: [peer('b', { status: 'running' }), peer('c')] }, 'wait S2'],
  ['fewer nodes than required', { peers: [peer('b')] }, 'wait S7'],
  [
    'enough nodes, one of them failed',
    { peers: [peer('b'), peer('c', { liveness: 'failed' })] },
    'wait S7',
  ],
  [
    'enough nodes, one of them suspect',
    { peers: [peer('b'), peer('c', { liveness: 'suspect' })] },
    'wait S7',
  ],
  [
    'enough nodes, one of them stopping',
    { peers: [peer('b'), peer('c', { status: 'stopping' })] },
    'wait S7',
  ],
  ['all nodes here, no store', { peers: newPeers }, 'act bootstrap-new S7'],
  ['all nodes here, empty store', { peers: newPeers, store: 'empty' }, 'act bootstrap-new S7'],
  ['more nodes than required', { peers: [...newPeers, peer('d')] }, 'act bootstrap-new S7'],
  [
    'S1: all nodes here, and a source of discovery that does not answer',
    { peers: newPeers, undiscovered },
    'wait S1',
  ],
  [
    'S1: the same, and the store holds a snapshot',
    { peers: newPeers, store: 'snapshot', undiscovered },
    'wait S1',
  ],
  [
    'the same, and an operator approved the restore',
    {
      peers: newPeers,
      store: 'snapshot',
      undiscovered,
      order: { kind: 'approve', snapshotId: null, lineage: null },
    },
    'act restore-from-snapshot S4',
  ],
  [
    'data, and a source of discovery that does not answer',
    { data: readable, identity: known, undiscovered },
    'act restart-existing S9',
  ],
  ['alone by design', { identity: singleNode }, 'act bootstrap-new S7'],
  ['all nodes here, store not read yet', { peers: newPeers, store: 'unread' }, 'wait S1'],
  ['all nodes here, store cannot be read', { peers: newPeers, store: 'unreadable' }, 'wait S1'],
  [
    'all nodes here, store holds a snapshot',
    { peers: newPeers, store: 'snapshot' },
    'act restore-from-snapshot S4',
  ],
  [
    'all nodes present, a snapshot, manual policy',
    { peers: newPeers, store: 'snapshot', restorePolicy: 'manual' },
    'ask S4',
  ],
  [
    'all disks lost, store holds a snapshot',
    {
      identity: known,
      peers: [peer('b', { data: 'lost' }), peer('c', { data: 'lost' })],
      store: 'snapshot',
    },
    'act restore-from-snapshot S4',
  ],
  [
    'all disks lost, store cannot be read',
    {
      identity: known,
      peers: [peer('b', { data: 'lost' }), peer('c', { data: 'lost' })],
      store: 'unreadable',
    },
    'wait S1',
  ],
  ['snapshot, but a node is missing', { peers: [peer('b')], store: 'snapshot' }, 'wait S7'],
  [
    'snapshot, but a peer has data',
    { peers: [peer('b', { data: 'readable' }), peer('c')], store: 'snapshot' },
    'wait S2',
  ],
  // The node is bound by a plan.
  [
    'an acknowledged plan binds, also without peers',
    { identity: planned('acknowledged') },
    'act bootstrap-new S7',
  ],
  [
    'a committed plan binds, also beside data',
    { identity: planned('committed'), peers: [peer('b', { data: 'readable' })] },
    'act bootstrap-new S7',
  ],
  [
    'a plan that was not launched yields to a cluster that answers',
    { identity: planned('committed'), answer: clusterAnswer() },
    'act remove-dead-then-rejoin S12',
  ],
];

function outcomeOf(facts: Partial<LifecycleFacts>): string {
  const decision = decide(lifecycleFacts(facts));
  const path = decision.kind === 'act' ? ` ${decision.path}` : '';
  const aside = decision.kind === 'act' && decision.moveAside ? ` ${decision.moveAside}` : '';
  return `${decision.kind}${path} ${decision.rule}${aside}`;
}

describe('the decision table', () => {
  test.each(rows)('%s', (_, facts, expected) => {
    expect(outcomeOf(facts)).toBe(expected);
  });

  test.each(rows)('gives a reason and cites facts: %s', (_, facts) => {
    const { reason, facts: cited } = decide(lifecycleFacts(facts));
    expect(reason.length).toBeGreaterThan(20);
    expect(cited).toMatchObject({ ownData: facts.data?.kind ?? 'none' });
  });
});

describe('invariants over all combinations of facts', () => {
  const data = [{ kind: 'none' } as const, readable, unreadable];
  const identities = [identity(), known, planned('acknowledged'), planned('launched'), singleNode];
  const answered: ClusterAnswer[] = [{ kind: 'silent' }, clusterAnswer(), withoutA, several];
  const peerSets = [
    [],
    newPeers,
    [peer('b', { data: 'readable' }), peer('c')],
    [peer('b', { data: 'lost' }), peer('c')],
    [peer('b', { status: 'running', data: 'readable' }), peer('c')],
    [peer('b', { liveness: 'failed', data: 'readable' }), peer('c'), peer('d')],
  ];
  const stores = ['none', 'unread', 'unreadable', 'empty', 'snapshot'] as const;
  const all = data.flatMap((own) =>
    identities.flatMap((nodeIdentity) =>
      answered.flatMap((answer) =>
        peerSets.flatMap((peers) =>
          stores.flatMap((store) =>
            [false, true].map((removedByCluster) =>
              lifecycleFacts({
                data: own,
                identity: nodeIdentity,
                answer,
                peers,
                store,
                removedByCluster,
              }),
            ),
          ),
        ),
      ),
    ),
  );
  const creating = all.filter((facts) => {
    const decision = decide(facts);
    return (
      decision.kind === 'act' &&
      (decision.path === 'bootstrap-new' || decision.path === 'restore-from-snapshot')
    );
  });

  test.each([
    ['was removed from the cluster', {}],
    ['left the cluster at an operator’s request', { requiredSize: 3, wantedSize: 2 }],
    ['left the cluster at an operator’s request', { leaving: [{ id: 'ma', name: 'a' }] }],
  ])('a node that is no longer a member reports that it %s', (how, size) => {
    const identity = { ...known, ...size };
    const { reason } = decide(lifecycleFacts({ data: readable, identity, answer: withoutA }));
    expect(reason).toMatch(new RegExp(`^member ma ${how}[.;]`));
  });

  test('S2, S9: nothing is created or restored over this node’s data', () => {
    expect(creating.length).toBeGreaterThan(0);
    expect(creating.filter((facts) => facts.data.kind !== 'none')).toEqual([]);
  });

  test('S2: nothing is created or restored while peers have data, unless a plan is binding', () => {
    const beside = creating.filter(
      (facts) =>
        facts.peers.some((other) => other.data === 'readable') && facts.identity.plan === null,
    );
    expect(beside).toEqual([]);
  });

  test('S1: nothing is created while the backup store is unknown, unless a plan is binding', () => {
    const unread = creating.filter(
      (facts) =>
        (facts.store === 'unread' || facts.store === 'unreadable') && facts.identity.plan === null,
    );
    expect(unread).toEqual([]);
  });

  test('S7: nothing is created while a cluster answers', () => {
    expect(creating.filter((facts) => facts.answer.kind === 'answers')).toEqual([]);
  });

  test('S8: an identity without data never leads to a new cluster', () => {
    const lost = creating.filter(
      (facts) =>
        (facts.identity.memberId !== null || facts.identity.plan?.stage === 'launched') &&
        facts.store !== 'snapshot',
    );
    expect(lost).toEqual([]);
  });

  test('S3: data is moved aside only while a cluster answers', () => {
    const moving = all.filter((facts) => {
      const decision = decide(facts);
      return decision.kind === 'act' && decision.moveAside !== undefined;
    });
    expect(moving.length).toBeGreaterThan(0);
    expect(moving.filter((facts) => facts.answer.kind !== 'answers')).toEqual([]);
  });
});

test('S23: data from another etcd version waits for a compatible version', () => {
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const own = { identity: known, data: { kind: 'readable', member: null } } as const;
  expect(decide(lifecycleFacts({ ...own, lastEtcdVersion: '3.5.30' }))).toMatchObject({
    path: 'restart-existing',
  });
  const blocked = { kind: 'ask', rule: 'S23' };
  expect(decide(lifecycleFacts({ ...own, lastEtcdVersion: '3.5.16' }))).toMatchObject(blocked);
  const beside = peer('b', { status: 'running', clusterId: 'c1', etcdVersion: '3.5.16' });
  expect(decide(lifecycleFacts({ ...own, peers: [beside] }))).toMatchObject(blocked);
});

test('the reason for replacing a member distinguishes damaged data from missing data', () => {
  const reasonFor = (data: LifecycleFacts['data']) =>
    decide(lifecycleFacts({ data, identity: known, answer: clusterAnswer() })).reason;
  expect(reasonFor(unreadable)).toContain('is unreachable, and its data is unusable (no log)');
  expect(reasonFor({ kind: 'none' })).toContain('is unreachable, and its data is missing');
});

test('S12: a new node that inherits a member’s address does not replace it immediately', () => {
  const newcomer = identity('x', { peerUrl: 'http://a:2380' });
  const at = (data: LifecycleFacts['data'], own = newcomer) =>
    outcomeOf({ data, identity: own, answer: clusterAnswer() });
  expect(at({ kind: 'none' })).toBe('wait S12');
  const replaces = 'act remove-dead-then-rejoin S12';
  expect(at({ kind: 'none', lost: { memberId: 'ma', clusterId: 'c1' } })).toBe(replaces);
  expect(at({ kind: 'none' }, { ...newcomer, name: 'a' })).toBe(replaces);
  expect(at({ kind: 'none' }, { ...newcomer, name: generatedNodeName(newcomer.nodeId) })).toBe(
    replaces,
  );
});

test.each(['lost', 'unknown'] as const)(
  'S1: an unchecked disk is repaired, not recovered, if the third is %s',
  (data) => {
    const peers = [peer('b', { data: 'unknown' }), peer('c', { data })];
    expect(decide(lifecycleFacts({ peers }))).toMatchObject({
      kind: 'wait',
      remedies: [{ action: 'repair-disk', on: data === 'lost' ? ['b'] : ['b', 'c'] }],
    });
  },
);

test('S37: the advice for an unchecked disk warns that it may have the only copy', () => {
  const peers = [peer('b', { data: 'unknown' }), peer('c', { data: 'lost' })];
  expect(JSON.stringify(decide(lifecycleFacts({ peers })))).toContain('only copy');
});

test('S2: a node that waits for too few data holders says how to recover', () => {
  const holder = peer('b', { data: 'readable', clusterId: 'c1' });
  const beside = (...peers: LifecycleFacts['peers']) => decide(lifecycleFacts({ peers }));
  const recoverOnB = { command: 'Run `e2d recover` on b.', remedies: [{ on: ['b'] }] };
  expect(beside(holder, peer('c', { data: 'lost' }))).toMatchObject(recoverOnB);
  const removed = peer('c', { data: 'readable', clusterId: 'c1', wasRemoved: true });
  expect(beside(holder, removed)).toMatchObject(recoverOnB);
  expect(beside(holder).reason).toContain('Waiting for that cluster');
});

test('S28: a node says what to do if all nodes with data wait for an operator', () => {
  const waiting = { data: 'readable', status: 'surveying', needsOperator: true } as const;
  const beside = (...peers: LifecycleFacts['peers']) => decide(lifecycleFacts({ peers }));
  expect(beside(peer('b', waiting), peer('c', waiting))).toMatchObject({
    kind: 'wait',
    reason: 'b and c have data from a cluster that does not start without an operator',
    remedies: [
      { action: 'start-members', on: ['b', 'c'] },
      { action: 'change-flags', text: expect.stringMatching(/^Only if that is another cluster/) },
    ],
  });
  const starting = peer('c', { ...waiting, status: 'starting' });
  expect(beside(peer('b', waiting), starting).reason).toContain('Waiting for that cluster');
});

test.each([
  ['serves', { status: 'running', requiredSize: 3 }],
  ['is starting', { status: 'starting', requiredSize: 1 }],
])('new nodes do not suggest recovering a single-member cluster that %s', (_, state) => {
  const peers = [peer('b', { data: 'readable', clusterId: 'c1', ...state }), peer('c')];
  const decision = decide(lifecycleFacts({ peers }));
  expect(decision).toMatchObject({ kind: 'wait', rule: 'S2' });
  expect(JSON.stringify(decision)).not.toContain('recover');
});

test('S12: a node replaces a never-started member that is listed at its address', () => {
  const own = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const unstartedMember = { ...member('a'), id: 'mz', name: '' };
  const at = (entry: Member) => {
    const { kind, ...one } = decide(
      lifecycleFacts({
        identity: own,
        answer: clusterAnswer({
          members: [entry, member('b'), member('c')],
          answering: ['mb', 'mc'],
        }),
      }),
    );
    return `${kind} ${'path' in one ? one.path : ''}`;
  };
  expect(at(unstartedMember)).toBe('act remove-dead-then-rejoin');
  // The cluster added this node, but its e2d exited before learning that.
  expect(at({ ...unstartedMember, learner: true })).toBe('act remove-dead-then-rejoin');
});

describe('S12: a member listed at this node’s host and port with a different scheme', () => {
  const own = identity('a', { peerUrl: 'https://a:2380' });
  const others = [secure('b'), secure('c')];

  test('belongs to this node and is replaced immediately', () => {
    const members = [member('a'), ...others];
    expect(outcomeOf({ identity: own, answer: clusterAnswer({ members }) })).toBe(
      'act remove-dead-then-rejoin S12',
    );
  });

  test('is replaced even if it is this node’s unstarted learner', () => {
    const members = [member('a', { learner: true, name: '' }), ...others];
    const admitted = { ...own, memberId: 'ma', clusterId: 'c1' };
    expect(outcomeOf({ identity: admitted, answer: clusterAnswer({ members }) })).toBe(
      'act remove-dead-then-rejoin S12',
    );
  });
});

describe('nodes that mix TLS and plain HTTP', () => {
  const overTls = (name: string) => peer(name, { peerUrl: `https://${name}:2380` });
  const own = identity('a', { peerUrl: 'https://a:2380' });
  const options = '--ca-cert, --server-cert, --server-key, --peer-cert and --peer-key';

  test.each(['none', 'empty', 'snapshot'] as const)(
    'S7: create no cluster, and each reports why (store: %s)',
    (store) => {
      const secure = lifecycleFacts({ identity: own, peers: [overTls('b'), peer('c')], store });
      expect(decide(secure)).toMatchObject({
        kind: 'ask',
        rule: 'S7',
        reason: 'c uses plain HTTP and this node uses HTTPS, so they cannot form a cluster',
        remedies: [{ action: 'enable-tls', on: ['c'], text: expect.stringContaining(options) }],
      });
      const plain = lifecycleFacts({ peers: [overTls('b'), overTls('c')], store });
      expect(decide(plain)).toMatchObject({
        kind: 'ask',
        rule: 'S7',
        reason: 'b, c use HTTPS and this node uses plain HTTP, so they cannot form a cluster',
        // A node prepared for the TLS migration already has all the TLS options.
        command: expect.stringMatching(/^Restart this node with .*--tls-migration=switch/),
      });
    },
  );

  test('S7: bootstrap a cluster if enough of them use the same scheme', () => {
    const peers = [overTls('b'), overTls('c'), peer('d')];
    expect(outcomeOf({ identity: own, peers })).toBe('act bootstrap-new S7');
  });

  test.each<[string, Identity, readonly string[][]]>([
    ['plain HTTP node with TLS', identity('a'), [['https://b:2380'], ['https://c:2380']]],
    ['TLS node with plain HTTP', own, [['http://b:2380'], ['http://c:2380']]],
    [
      'TLS node with partly prepared',
      own,
      [['http://b:2380', 'https://b:2380'], ['http://c:2380']],
    ],
  ])('S13: a %s members does not join, nor replace its own entry', (_, nodeIdentity, [b, c]) => {
    const members = [member('b', { peerUrls: b ?? [] }), member('c', { peerUrls: c ?? [] })];
    expect(outcomeOf({ identity: nodeIdentity, answer: clusterAnswer({ members }) })).toBe(
      'ask S13',
    );
    const listed = clusterAnswer({ members: [member('a'), ...members] });
    expect(outcomeOf({ identity: nodeIdentity, answer: listed })).toBe('ask S13');
  });

  test('S13: can join while the TLS migration lists members with both schemes', () => {
    const both = (name: string) =>
      member(name, { peerUrls: [`http://${name}:2380`, `https://${name}:2380`] });
    const answer = clusterAnswer({ members: [both('b'), both('c')] });
    expect(outcomeOf({ answer })).toBe('act join S13');
    expect(outcomeOf({ identity: own, answer })).toBe('act join S13');
  });

  test('S13: can join a permanently mixed cluster only with the majority’s scheme', () => {
    const members = [secure('b'), secure('c'), secure('d'), member('e')];
    const answering = members.map(({ id }) => id);
    const answer = clusterAnswer({ members, answering, record: null });
    const of5 = { requiredSize: 5 };
    expect(outcomeOf({ identity: { ...own, ...of5 }, answer })).toBe('act join S13');
    expect(outcomeOf({ identity: identity('a', of5), answer })).toBe('ask S13');
  });
});

test.each([
  ['https://a:2380', 'the TLS handshake fails because a certificate is not trusted'],
  ['http://a:2380', 'this node uses plain HTTP'],
])('S2: %s reports that a cluster is running but needs different certificates', (peerUrl, why) => {
  const running = { status: 'running', data: 'readable' } as const;
  const peers = [peer('b', running), peer('c', running)];
  const distrusted = peers.map(({ clientUrl }) => clientUrl);
  const facts = { identity: identity('a', { peerUrl }), peers };
  const untrusted = lifecycleFacts({ ...facts, answer: { kind: 'silent', distrusted } });
  expect(decide(untrusted)).toMatchObject({
    kind: 'ask',
    rule: 'S2',
    reason: `b, c run etcd over HTTPS, but ${why}`,
    command: expect.stringContaining('--ca-cert'),
  });
  expect(outcomeOf(facts)).toBe('wait S2');
});

test.each([
  ['damaged', { kind: 'unreadable', problem: 'the database is damaged' }],
  ['older', older],
] as const)(
  'S28: a node with %s data that missed a CA rotation is told to get new certificates',
  (_, data) => {
    const running = peer('b', { status: 'running', data: 'readable', clusterId: 'c1' });
    const facts = lifecycleFacts({
      identity: known,
      data,
      peers: [running],
      answer: { kind: 'silent', distrusted: [running.clientUrl] },
    });
    expect(decide(facts)).toMatchObject({ remedies: [{ action: 'replace-certificates' }] });
  },
);

test('S28: a removed member that missed a CA rotation is told to get new certificates', () => {
  const running = peer('b', { status: 'running', data: 'readable', clusterId: 'c1' });
  const facts = lifecycleFacts({
    identity: known,
    data: readable,
    removedByCluster: true,
    peers: [running],
    answer: { kind: 'silent', distrusted: [running.clientUrl] },
  });
  expect(decide(facts)).toMatchObject({
    kind: 'wait',
    rule: 'S1',
    remedies: [{ action: 'replace-certificates', text: expect.stringContaining('--ca-cert') }],
  });
  const peers = [{ ...running, status: 'starting' as const }];
  expect(decide({ ...facts, peers })).toMatchObject({ remedies: [{ on: ['a', 'b'] }] });
});

test.each([
  ['https', 'Run `e2d etcd auth enable --e2d-user CN` on b'],
  ['https', 'Restart this e2d with --etcd-user and --etcd-password-file'],
  ['http', 'Restart this e2d with --etcd-user and --etcd-password-file'],
  ['http', 'run "etcdctl auth disable" on b'],
])('S2: names the members whose etcd requires authentication, over %s', (scheme, command) => {
  const peers = ['b', 'c'].map((name) =>
    peer(name, { status: 'running', data: 'readable', clientUrl: `${scheme}://${name}:2379` }),
  );
  const refused = peers.map(({ clientUrl }) => clientUrl);
  const facts = lifecycleFacts({ peers, answer: { kind: 'silent', refused } });
  expect(decide(facts)).toMatchObject({
    kind: 'ask',
    rule: 'S2',
    reason: "etcd on b, c requires authentication, and this node's e2d has no etcd user",
    command: expect.stringContaining(command),
  });
  expect(
    decide({ ...facts, answer: { kind: 'silent', refused, wrongPassword: true } }),
  ).toMatchObject({
    kind: 'ask',
    reason: "etcd on b, c rejects this node's login: wrong user or password",
  });
});

test.each<[string, Partial<LifecycleFacts>, object]>([
  ['a snapshot', { peers: newPeers, store: 'snapshot' }, { args: ['restore', 'latest'] }],
  ['several lineages', { peers: newPeers, store: 'ambiguous' }, { action: 'choose-backup' }],
  ['no peers', { store: 'snapshot' }, { action: 'change-flags' }],
  ['no peers and a lost disk', { store: 'snapshot', identity: known }, { action: 'change-flags' }],
])('S28: names a way out if discovery needs this etcd, with %s', (_, facts, remedy) => {
  const text = expect.stringContaining('needs this etcd');
  expect(decide(lifecycleFacts({ ...facts, undiscovered }))).toMatchObject({
    kind: 'wait',
    remedies: expect.arrayContaining([expect.objectContaining({ ...remedy, text })]),
  });
});

test.each([
  ['its original answers', { former: 'x', backedUp: 'a' }, ['restore latest']],
  ['another etcd answers', { former: 'y', backedUp: 'a' }, []],
  ['it has no snapshot of its own yet', { former: 'x', backedUp: 'x' }, ['reset']],
  ['it was a restore on the same machines', { former: 'ax', backedUp: 'ax' }, []],
])('S28: what a lost copy is offered if %s', (_, { former, backedUp }, commands) => {
  const formerMembers = [...former].map((host) => ({ id: host, peerUrl: `http://${host}:2380` }));
  const facts = lifecycleFacts({
    identity: identity('a', { formerMembers }),
    peers: newPeers,
    store: 'snapshot',
    origin: { requiredSize: 3, voters: [...backedUp].map((host) => member(host)) },
    unheard: ['http://x:2379'],
  });
  const decision = decide(facts);
  expect(decision).toMatchObject({ kind: 'ask', rule: 'S7' });
  expect(decision.remedies.flatMap(({ args }) => args?.join(' ') ?? [])).toEqual(commands);
});

test('S28: new nodes that find an etcd without gossip ask to start its e2d', () => {
  const decision = decide(lifecycleFacts({ peers: newPeers, unheard: ['http://x:2379'] }));
  expect(decision).toMatchObject({ kind: 'ask', rule: 'S7' });
  expect(decision.remedies).toContainEqual(expect.objectContaining({ action: 'start-members' }));
});

test('a new node names the member that has its address, instead of only asking to start it', () => {
  const unreachable = { liveness: 'failed', status: 'running', data: 'readable' } as const;
  const { peerUrl } = lifecycleFacts({}).identity;
  const peers = [peer('b', { ...unreachable, peerUrl }), peer('c', unreachable)];
  const decision = decide(lifecycleFacts({ peers }));
  expect(decision).toMatchObject({ kind: 'wait', rule: 'S2' });
  expect(JSON.stringify(decision)).toMatch(/same address as b.*address of its own/);
});

test('S22: a new node with another size is told both sizes, and which one to use', () => {
  const decision = decide(lifecycleFacts({ answer: threeOthers({ requiredSize: 5 }) }));
  expect(decision).toMatchObject({
    rule: 'S22',
    reason: expect.stringContaining('with -n 3, but the running cluster has size 5'),
    command: expect.stringContaining('Restart this node with -n 5'),
  });
});
