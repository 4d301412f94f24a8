import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import type { StoreFact } from '../../../../machines/backup/snapshot-facts.ts';
import { ownDataId } from '../../../../machines/backup/snapshot-id.ts';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import type {
  BootstrapPlan,
  ClusterAnswer,
  DataClaim,
  Identity,
  OperatorRestoreRequest,
  Peer,
  PinnedSnapshot,
  PlanStage,
} from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import { isRebuiltFrom } from '../../../../machines/lifecycle/decide-restore.ts';
import type { LifecycleFacts } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { type PlanStep, planStep, proposalOf } from '../../../../machines/lifecycle/plan.ts';
import { memberHash } from '../../../../machines/member-hashes.ts';
import { identity, lifecycleFacts, member, peer } from '../../../support/builders.ts';

const readable = { kind: 'readable', member: null } as const;
const unreadable = { kind: 'unreadable', problem: 'no log' } as const;
const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
const replacementRecord = {
  lineage: 'l2',
  requiredSize: 3,
  parent: { lineage: 'l1', snapshotId: 's1', revision: 9, replaces: 'l1' },
};
const parent = { lineage: 'l1', snapshotId: 's1', revision: 9 };
const standsBy = { clusterId: 'c1', names: ['d', 'e', 'f'] };
const singleNode = identity('a', { requiredSize: 1 });
const newPeers = [peer('b'), peer('c')];
const lostDiskPeers = [peer('b', { data: 'lost' }), peer('c', { data: 'lost' })];
const inDoubtPeers = [
  peer('b', { data: 'lost' }),
  peer('c', { data: 'lost', storeIsInDoubt: true }),
];
const runningPeers = ['b', 'c'].map((name) =>
  peer(name, { status: 'running', data: 'readable', lineage: 'l1', clusterId: 'c1' }),
);

const snapshot: PinnedSnapshot = { id: 's1', sha256: '0'.repeat(64), revision: 9 };
const rollbackRequest: OperatorRestoreRequest = { kind: 'goBack', snapshotId: 's1', lineage: 'l1' };
const rebuild: OperatorRestoreRequest = { kind: 'rebuild', snapshotId: null, lineage: 'l1' };
const approve: OperatorRestoreRequest = { kind: 'approve', snapshotId: null, lineage: null };

function bound(stage: PlanStage, own = identity('a'), pinned = snapshot): Identity {
  const plan = { id: 'p1', coordinator: 'id-a', members: [], snapshot: pinned };
  return { ...own, plan: { stage, plan } };
}

/** A peer that coordinates a restore with the given nodes. */
function proposer(name: string, pinned: PinnedSnapshot, nodeIds = ['id-a', 'id-b', 'id-c']): Peer {
  const plan = {
    id: 'p1',
    stage: 'acknowledged',
    proposal: { nonce: 'n', nodeIds, snapshot: pinned },
  };
  return peer(name, { status: 'restoring', plan: plan as Peer['plan'] });
}

function clusterAnswer(
  changes: Partial<Extract<ClusterAnswer, { kind: 'answers' }>> = {},
): ClusterAnswer {
  return {
    kind: 'answers',
    clusterId: 'c2',
    members: [member('b'), member('c')],
    answering: ['mb', 'mc'],
    record: {
      lineage: 'l2',
      requiredSize: 3,
      parent: { lineage: 'l1', snapshotId: 's1', revision: 9 },
    },
    ...changes,
  };
}

const manualRestoreRecord = {
  lineage: 'l2',
  requiredSize: 3,
  parent: { lineage: 'l1', snapshotId: 's1', revision: 9, isByHand: true },
} as const;

/** Lineage l3, restored from l2. An operator had replaced our lineage with l2. */
const restoredOnceMore = {
  lineage: 'l3',
  requiredSize: 3,
  parent: { lineage: 'l2', snapshotId: 's2', revision: 12 },
  ancestors: [{ lineage: 'l1', isGivenUp: true }],
} as const;

const replacing = { ...snapshot, replaces: 'l1' };

/** The plan by which `b` rolls back the three-node cluster. */
const rollbackPlan = planOf(
  planStep({
    identity: { ...known, nodeId: 'id-b', name: 'b', peerUrl: 'http://b:2380' },
    peers: [
      { ...runningPeers[0], nodeId: 'id-a', name: 'a', peerUrl: known.peerUrl } as Peer,
      runningPeers[1] as Peer,
    ],
    nonce: 'n',
    restore: { choice: replacing, hasFetched: true, order: rollbackRequest },
  }),
);
const coordinator = {
  ...(runningPeers[0] as Peer),
  plan: { id: rollbackPlan.id, stage: 'acknowledged', proposal: proposalOf(rollbackPlan) },
} as const;
const lostClusterPlan = planOf(
  planStep({
    identity: identity('b'),
    peers: [peer('a'), peer('c')],
    nonce: 'n',
    restore: { choice: snapshot, hasFetched: true, order: approve },
  }),
);
const proposingPeers = [
  peer('b', {
    plan: { id: lostClusterPlan.id, stage: 'acknowledged', proposal: proposalOf(lostClusterPlan) },
  }),
  peer('c'),
];
const rollbackProposed = { peers: [coordinator, ...runningPeers.slice(1)] };
const boundToRollback: Identity = { ...known, plan: { stage: 'acknowledged', plan: rollbackPlan } };

/** A node whose restored data is in place, but whose new cluster has not served yet. */
const rolledBack: Identity = {
  ...known,
  memberId: null,
  clusterId: null,
  lineage: null,
  plan: { stage: 'launched', plan: rollbackPlan },
};
const rollbackPlanOfFive = {
  ...rollbackPlan,
  members: [...rollbackPlan.members, ...rollbackPlan.members.slice(1)],
};
const rolledBackOfFive: Identity = {
  ...rolledBack,
  plan: { stage: 'launched', plan: rollbackPlanOfFive },
};
const serving = clusterAnswer({
  clusterId: 'c1',
  members: [member('a'), member('b'), member('c')],
  record: { lineage: 'l1', requiredSize: 3 },
});

const rebuiltByOthers = clusterAnswer({
  clusterId: 'c3',
  members: [member('a'), member('b'), member('c')],
  record: {
    lineage: 'l3',
    requiredSize: 3,
    parent: { lineage: 'l1', snapshotId: 'own', revision: 9, replaces: 'l1' },
  },
});

function planOf(step: PlanStep): BootstrapPlan {
  if (step.kind !== 'acknowledge') throw new Error(`a plan was expected, not ${step.kind}`);
  return step.plan;
}

/** All voters of `elsewhere`, as the decision's reason lists them. */
const missingVoters = ['x', 'y', 'z'].map((name) => `${name} at http://${name}:2380`).join(', ');

const origin = {
  requiredSize: 3,
  voters: ['a', 'b', 'x'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] })),
};

const absentOrigin = {
  requiredSize: 3,
  voters: ['x', 'y', 'z'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] })),
};

const loopbackUrl = 'http://127.0.0.1:2380';
const loopbackIdentity = identity('fresh', { requiredSize: 1, peerUrl: loopbackUrl });
const loopbackOrigin = {
  requiredSize: 1,
  voters: [{ id: 'ma', name: 'a', peerUrls: [loopbackUrl] }],
};

const originWithMemberIds = { requiredSize: 3, voters: [member('a'), member('b'), member('c')] };

/** A member without a configured name that has lost its disk, including the state directory. */
function formerMember(name: string): OwnData {
  return { kind: 'none', lost: { memberId: `m${name}`, clusterId: 'c1' } };
}

function formerPeer(name: string, peerUrl = `http://${name}:2380`): Peer {
  return peer(`node-${name}`, { peerUrl, wasMember: true, lostMember: `m${name}` });
}

const renamed = ['b', 'c'].map((name) => formerPeer(name));

const restores = 'act restore-from-snapshot';
const rows: readonly [string, Partial<LifecycleFacts>, string][] = [
  // The node is bound by a plan (S4).
  ['acknowledged a restore', { identity: bound('acknowledged') }, `${restores} S4`],
  [
    'committed a restore, data still here',
    { data: readable, identity: bound('committed', known) },
    `${restores} S4`,
  ],
  [
    'acknowledged a restore, etcd still runs',
    { data: readable, adoptedPid: 7, identity: bound('acknowledged', known) },
    `${restores} S4`,
  ],
  [
    'acknowledged a restore, and that cluster runs by now',
    { identity: bound('acknowledged'), answer: clusterAnswer() },
    `${restores} S4`,
  ],
  [
    'launched a restore, and its data is here',
    { data: readable, identity: bound('launched') },
    'act restart-existing S9',
  ],
  [
    'launched a restore, and its data is gone',
    { identity: bound('launched'), store: 'snapshot', peers: lostDiskPeers },
    `${restores} S4`,
  ],
  [
    'launched a restore, its data is gone, the store is empty',
    { identity: bound('launched'), store: 'empty', peers: lostDiskPeers },
    'wait S8',
  ],
  // An operator has made a request (S2, S15).
  [
    'rollback requested',
    { data: readable, identity: known, order: rollbackRequest },
    `${restores} S2`,
  ],
  [
    'rollback requested, etcd runs',
    { data: readable, identity: known, order: rollbackRequest, adoptedPid: 7 },
    `${restores} S2`,
  ],
  ['told to rebuild', { data: readable, identity: known, order: rebuild }, `${restores} S15`],
  [
    'approved, but there is data',
    { data: readable, identity: known, order: approve, store: 'snapshot' },
    'act restart-existing S9',
  ],
  [
    'a peer was asked to roll back our lineage, and our cluster confirms it',
    { data: readable, identity: known, ...rollbackProposed, vouchedPlan: rollbackPlan.id },
    `${restores} S2`,
  ],
  [
    'a peer says that our lineage goes back',
    { data: readable, identity: known, ...rollbackProposed },
    'act restart-existing S9',
  ],
  [
    'a peer proposes to restore a lost cluster, but this node has data',
    { data: readable, identity: known, peers: proposingPeers },
    'act restart-existing S9',
  ],
  [
    'bound to go back, and the coordinator has not committed it',
    { data: readable, identity: boundToRollback, ...rollbackProposed },
    'act restart-existing S9',
  ],
  [
    'bound by a rollback plan, and the coordinator is gone',
    { data: readable, identity: boundToRollback, peers: [{ ...coordinator, liveness: 'failed' }] },
    'act restart-existing S9',
  ],
  [
    'bound to go back, and the coordinator has called it off',
    { data: readable, identity: boundToRollback, peers: runningPeers },
    `${restores} S4`,
  ],
  [
    'bound to go back, and the plan is committed',
    {
      data: readable,
      identity: boundToRollback,
      peers: [{ ...coordinator, plan: { id: rollbackPlan.id, stage: 'committed' } }],
    },
    `${restores} S4`,
  ],
  [
    'gone back alone, and the cluster that was to go back serves on',
    { data: readable, identity: rolledBack, answer: serving },
    'act remove-dead-then-rejoin S2',
  ],
  [
    'the same, and the others rebuilt the cluster in the meantime',
    { data: readable, identity: rolledBack, answer: rebuiltByOthers },
    'act remove-dead-then-rejoin S2',
  ],
  [
    'the same, while another node still follows the plan',
    { data: readable, identity: rolledBack, answer: serving, peers: [coordinator] },
    'act restart-existing S2',
  ],
  [
    'gone back with one other of five, and the cluster that was to go back serves on',
    { data: readable, identity: rolledBackOfFive, answer: serving, peers: [coordinator] },
    'act remove-dead-then-rejoin S2',
  ],
  [
    'a peer has another lineage go back',
    {
      data: readable,
      identity: known,
      peers: [proposer('b', { ...snapshot, replaces: 'l9' })],
    },
    'act restart-existing S9',
  ],
  [
    'a peer has our lineage go back, without us',
    { data: readable, identity: known, peers: [proposer('b', replacing, ['id-b', 'id-c'])] },
    'act restart-existing S9',
  ],
  [
    'a peer that failed had our lineage go back',
    {
      data: readable,
      identity: known,
      peers: [{ ...proposer('b', replacing), liveness: 'failed' }],
    },
    'act restart-existing S9',
  ],
  [
    'a peer restores for a lost cluster, and we have data',
    { data: readable, identity: known, peers: [proposer('b', snapshot)] },
    'act restart-existing S9',
  ],
  // A cluster was rebuilt from our lineage (S15).
  [
    'data of the lineage that the cluster was rebuilt from, which was given up for it',
    { data: readable, identity: known, answer: clusterAnswer({ record: replacementRecord }) },
    'act join S15',
  ],
  [
    'the same, and a cluster with a seat at our address',
    {
      data: readable,
      identity: known,
      answer: clusterAnswer({ members: [member('a'), member('b')] }),
    },
    'act remove-dead-then-rejoin S15',
  ],
  [
    'the same, and a cluster on other machines, which may be a copy',
    { data: readable, identity: known, answer: clusterAnswer() },
    'ask S15',
  ],
  [
    'the same, while nodes of our lineage have quorum',
    { data: readable, identity: known, answer: clusterAnswer(), peers: runningPeers },
    'act restart-existing S9',
  ],
  [
    'the same, and the other cluster was built while ours had quorum',
    { data: readable, identity: { ...known, withstood: ['l2'] }, answer: clusterAnswer() },
    'act restart-existing S9',
  ],
  [
    'the same, and the rival was restored again in the meantime',
    {
      data: readable,
      identity: { ...known, withstood: ['l2'] },
      answer: clusterAnswer({ clusterId: 'c3', record: restoredOnceMore }),
    },
    'act restart-existing S9',
  ],
  [
    'the same, and our data is damaged',
    {
      data: { kind: 'unreadable', problem: 'the database is damaged' },
      identity: { ...known, withstood: ['l2'] },
      answer: clusterAnswer({ clusterId: 'c3', record: restoredOnceMore }),
    },
    'ask S15',
  ],
  [
    'data of the lineage that a copy was restored from by hand',
    { data: readable, identity: known, answer: clusterAnswer({ record: manualRestoreRecord }) },
    'act restart-existing S9',
  ],
  [
    'the same, and an operator gave our lineage up for it',
    {
      data: readable,
      identity: known,
      answer: clusterAnswer({
        record: {
          ...manualRestoreRecord,
          parent: { ...manualRestoreRecord.parent, replaces: 'l1' },
        },
      }),
    },
    'act join S15',
  ],
  [
    'a lost disk beside such a copy, and nobody has data of ours',
    { identity: known, answer: clusterAnswer({ record: manualRestoreRecord }) },
    'act join S13',
  ],
  [
    'the same, and another node has data of ours',
    {
      identity: known,
      answer: clusterAnswer({ record: manualRestoreRecord }),
      peers: [peer('b', { data: 'readable', lineage: 'l1', clusterId: 'c1' })],
    },
    'wait S2',
  ],
  [
    'the same, and our address is in its list',
    {
      data: readable,
      identity: known,
      answer: clusterAnswer({ members: [member('a'), member('b'), member('c')] }),
    },
    'act remove-dead-then-rejoin S15',
  ],
  [
    'a lost disk of the lineage that the cluster was rebuilt from',
    { identity: known, answer: clusterAnswer() },
    'act join S15',
  ],
  [
    'data of a lineage that the cluster has nothing to do with',
    { data: readable, identity: { ...known, lineage: 'l9' }, answer: clusterAnswer() },
    'act restart-existing S9',
  ],
  // All disks are lost.
  ['1 of 1, new, snapshot', { identity: singleNode, store: 'snapshot' }, `${restores} S4`],
  [
    '1 of 1, lost, snapshot',
    { identity: { ...known, requiredSize: 1 }, store: 'snapshot' },
    `${restores} S4`,
  ],
  [
    '1 of 1, lost, store empty',
    { identity: { ...known, requiredSize: 1 }, store: 'empty' },
    'ask S8',
  ],
  [
    '1 of 1, snapshot, manual',
    { identity: singleNode, store: 'snapshot', restorePolicy: 'manual' },
    'ask S4',
  ],
  [
    '3 of 3 lost, snapshot',
    { identity: known, peers: lostDiskPeers, store: 'snapshot' },
    `${restores} S4`,
  ],
  ['3 of 3 lost, unread', { identity: known, peers: lostDiskPeers, store: 'unread' }, 'wait S1'],
  [
    '3 of 3 lost, unreadable',
    { identity: known, peers: lostDiskPeers, store: 'unreadable' },
    'wait S1',
  ],
  ['3 of 3 lost, empty', { identity: known, peers: lostDiskPeers, store: 'empty' }, 'wait S8'],
  ['3 of 3 lost, no store', { identity: known, peers: lostDiskPeers, store: 'none' }, 'wait S8'],
  ['3 of 3 lost, in doubt', { identity: known, peers: lostDiskPeers, store: 'inDoubt' }, 'ask S1'],
  [
    '3 of 3 lost, in doubt for another',
    { identity: known, peers: inDoubtPeers, store: 'snapshot' },
    'ask S1',
  ],
  [
    '3 of 3 lost, in doubt for another that is gone',
    {
      identity: known,
      peers: [...lostDiskPeers, peer('d', { storeIsInDoubt: true, liveness: 'left' })],
      store: 'snapshot',
    },
    `${restores} S4`,
  ],
  [
    '3 of 3 lost, in doubt, and another proposes what it sees',
    { peers: [proposer('b', snapshot), peer('c')], store: 'inDoubt' },
    'ask S1',
  ],
  ...(['inDoubt', 'unreadable'] as const).map((store): (typeof rows)[number] => [
    `3 of 3 lost, ${store}, and another proposes what an operator chose`,
    { peers: [proposer('b', { ...snapshot, isOrdered: true }), peer('c')], store },
    `${restores} S4`,
  ]),
  [
    '3 of 3 lost, in doubt, approved',
    { identity: known, peers: inDoubtPeers, store: 'inDoubt', order: approve },
    `${restores} S4`,
  ],
  [
    '3 of 3 lost, ambiguous',
    { identity: known, peers: lostDiskPeers, store: 'ambiguous' },
    'ask S6',
  ],
  [
    '3 of 3 lost, ambiguous, approved',
    { identity: known, peers: lostDiskPeers, store: 'ambiguous', order: approve },
    `${restores} S4`,
  ],
  [
    '3 of 3 lost, unreadable, approved',
    { identity: known, peers: lostDiskPeers, store: 'unreadable', order: approve },
    `${restores} S4`,
  ],
  [
    '3 of 3, manual, approved',
    { peers: newPeers, store: 'snapshot', restorePolicy: 'manual', order: approve },
    `${restores} S4`,
  ],
  [
    '3 of 3, manual, invited',
    { peers: [proposer('b', snapshot), peer('c')], store: 'snapshot', restorePolicy: 'manual' },
    `${restores} S4`,
  ],
  [
    '3 of 3, manual, a restore of others',
    {
      peers: [proposer('b', snapshot, ['id-b', 'id-c', 'id-d']), peer('c')],
      store: 'snapshot',
      restorePolicy: 'manual',
    },
    'ask S4',
  ],
  [
    'approved, but a node is missing',
    { peers: [peer('b')], store: 'snapshot', order: approve },
    'wait S7',
  ],
  [
    'approved, but a node that failed had data',
    {
      peers: [...newPeers, peer('d', { data: 'readable', liveness: 'failed' })],
      store: 'snapshot',
      order: approve,
    },
    'wait S2',
  ],
  [
    'a voter of the snapshot is not among the present nodes',
    { identity: known, peers: lostDiskPeers, store: 'snapshot', origin },
    'ask S2',
  ],
  [
    'the same, approved',
    { identity: known, peers: lostDiskPeers, store: 'snapshot', origin, order: approve },
    `${restores} S4`,
  ],
  [
    'new machines, and no voter of the snapshot is present',
    { peers: newPeers, store: 'snapshot', origin: absentOrigin },
    'ask S2',
  ],
  [
    'the same, and the operator gave them no more time',
    {
      peers: newPeers,
      store: 'snapshot',
      origin: absentOrigin,
      membersPresumedLost: missingVoters,
    },
    `${restores} S4`,
  ],
  [
    'the same, and the missing members differ from those presumed lost',
    { peers: newPeers, store: 'snapshot', origin: absentOrigin, membersPresumedLost: 'x' },
    'ask S2',
  ],
  [
    'a new machine of one, and the voters of a cluster of three are not here',
    { identity: singleNode, store: 'snapshot', origin: absentOrigin },
    'ask S2',
  ],
  [
    'the addresses of all voters, and disks on which nothing is',
    {
      peers: newPeers,
      store: 'snapshot',
      origin: {
        requiredSize: 3,
        voters: ['a', 'b', 'c'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] })),
      },
    },
    `${restores} S4`,
  ],
  [
    'a voter that lost its disk and has another address now',
    {
      identity: known,
      peers: lostDiskPeers,
      store: 'snapshot',
      origin: {
        requiredSize: 3,
        voters: [
          { name: 'a', peerUrls: ['http://a:2380'] },
          { name: 'c', peerUrls: ['http://c.old:2380'] },
        ],
      },
    },
    `${restores} S4`,
  ],
  [
    'a backup store that is empty on another node: each has its own directory',
    {
      peers: [peer('b', { storeUrl: 'file:///store', storeIsEmpty: true }), peer('c')],
      store: 'snapshot',
      storeUrl: 'file:///store',
    },
    'ask S4',
  ],
  [
    'a store with other snapshots on another node, which may have read it at another moment',
    {
      peers: ['b', 'c'].map((name) => peer(name, { storeUrl: 'file:///s', storeContent: name })),
      store: 'snapshot',
      storeUrl: 'file:///s',
      storeContent: 'b',
    },
    'wait S1',
  ],
  [
    'the same for a while: each has its own directory',
    {
      peers: ['b', 'c'].map((name) => peer(name, { storeUrl: 'file:///s', storeContent: name })),
      store: 'snapshot',
      storeUrl: 'file:///s',
      storeContent: 'b',
      storesDiffer: true,
    },
    'ask S4',
  ],
  [
    'the same, and that one has proposed a restore, and is to look again',
    {
      peers: [
        { ...proposer('b', snapshot), storeUrl: 'file:///s', storeContent: 'old' },
        peer('c', { storeUrl: 'file:///s', storeContent: 'new' }),
      ],
      store: 'snapshot',
      storeUrl: 'file:///s',
      storeContent: 'new',
    },
    'wait S1',
  ],
  [
    'the same snapshots everywhere, but one has not read the store yet',
    {
      peers: [
        peer('b', { storeUrl: 'file:///s', storeContent: 'b' }),
        peer('c', { storeUrl: 'file:///s' }),
      ],
      store: 'snapshot',
      storeUrl: 'file:///s',
      storeContent: 'b',
    },
    'wait S1',
  ],
  [
    'the same snapshots everywhere',
    {
      peers: ['b', 'c'].map((name) => peer(name, { storeUrl: 'file:///s', storeContent: 'b' })),
      store: 'snapshot',
      storeUrl: 'file:///s',
      storeContent: 'b',
    },
    `${restores} S4`,
  ],
  [
    'nodes that look for snapshots in different places',
    {
      peers: [peer('b', { storeUrl: 'file:///old' }), peer('c', { storeUrl: 'file:///store' })],
      store: 'snapshot',
      storeUrl: 'file:///store',
    },
    'ask S4',
  ],
  [
    'the same, and an operator says which snapshot it is',
    {
      peers: [peer('b', { storeUrl: 'file:///old' }), peer('c', { storeUrl: 'file:///store' })],
      store: 'snapshot',
      storeUrl: 'file:///store',
      order: approve,
    },
    `${restores} S4`,
  ],
  [
    'a new machine has the address of a voter that may only be switched off',
    {
      identity: known,
      peers: [peer('b', { data: 'lost' }), peer('new', { peerUrl: 'http://x:2380' })],
      store: 'snapshot',
      origin,
    },
    'ask S2',
  ],
  [
    'rebuild requested, and a cluster that was rebuilt from ours exists',
    {
      identity: known,
      data: { kind: 'readable', member: null },
      order: rebuild,
      peers: [
        peer('b', { status: 'running', clusterId: 'c2', lineage: 'l2', parentLineage: 'l1' }),
      ],
    },
    'act restart-existing S9',
  ],
  [
    'new names at the addresses of all voters, and each machine remembers that it was the member',
    { data: formerMember('a'), peers: renamed, store: 'snapshot', origin: originWithMemberIds },
    `${restores} S4`,
  ],
  [
    'the same, but one is a new machine at the address of a voter that may be switched off',
    {
      data: formerMember('a'),
      peers: [...renamed.slice(1), peer('new', { peerUrl: 'http://b:2380' })],
      store: 'snapshot',
      origin: originWithMemberIds,
    },
    'ask S2',
  ],
  [
    'the same, and that machine was another member, which had another address',
    {
      data: formerMember('a'),
      peers: [...renamed.slice(1), formerPeer('x', 'http://b:2380')],
      store: 'snapshot',
      origin: originWithMemberIds,
    },
    'ask S2',
  ],
  [
    'a new machine at an address that every machine has',
    { identity: loopbackIdentity, store: 'snapshot', origin: loopbackOrigin },
    'ask S2',
  ],
  [
    'the same, and the machine remembers that it was the member',
    {
      identity: loopbackIdentity,
      data: { kind: 'none', lost: { memberId: 'ma', clusterId: 'c1', requiredSize: 1 } },
      store: 'snapshot',
      origin: loopbackOrigin,
    },
    `${restores} S4`,
  ],
];

function summarize(facts: LifecycleFacts): string {
  const decision = decide(facts);
  const path = decision.kind === 'act' ? ` ${decision.path}` : '';
  return `${decision.kind}${path} ${decision.rule}`;
}

describe('the restore decision', () => {
  test.each(rows)('%s', (_, facts, expected) => {
    expect(summarize(lifecycleFacts(facts))).toBe(expected);
  });

  test.each([
    ['are present', lostDiskPeers, ['start-members', 'restore latest', 'reset on a']],
    [
      'are down',
      ['d', 'e'].map((name) => peer(name, { requiredSize: 5 })),
      ['start-members', 'reset on a'],
    ],
  ])('S28: a lost restore has fixed another size, and its members %s', (_, peers, expected) => {
    const facts = {
      identity: bound('launched'),
      peers,
      store: 'snapshot',
      origin: { ...origin, requiredSize: 5 },
    } as const;
    const decision = decide(lifecycleFacts(facts));
    expect(decision.reason).toContain('this node lost its data after a restore with 3 members');
    const offered = decision.remedies.map(
      ({ action, args, on }) => action ?? `${args.join(' ')}${on ? ` on ${on}` : ''}`,
    );
    expect(offered).toEqual(expected);
  });

  test.each([
    ['remembers a missing voter that joined after the snapshot', 90, 'ask S2'],
    ['remembers a member list that is older than the snapshot', 40, `${restores} S4`],
    ['remembers the members of an earlier cluster', 90, `${restores} S4`, 'old-'],
  ])('S2: a machine has lost its disk and %s', (_, index, expected, before = '') => {
    const origin = {
      requiredSize: 3,
      raftIndex: 50,
      voters: [member('a'), member('b'), member('c')],
    };
    const voters = [member('a'), member('b'), member('d')].map((voter) => ({
      ...voter,
      id: `${before}${voter.id}`,
    }));
    const lost = { memberId: 'ma', clusterId: 'c1', index, voters };
    const data: OwnData = { kind: 'none', lost };
    const facts = {
      identity: known,
      data,
      peers: lostDiskPeers,
      store: 'snapshot',
      origin,
    } as const;
    expect(summarize(lifecycleFacts(facts))).toBe(expected);
  });

  test.each([
    ['but was a member later, so the last members are present', 51, {}, `${restores} S4`],
    ['but was a member earlier, and has been replaced', 49, {}, 'ask S2'],
    ['and has been on standby for that cluster since', 51, { standsBy }, 'ask S2'],
    ['and the end of its membership is unknown', undefined, {}, 'ask S2'],
    ['which belongs to a later cluster with its own index', 51, { lineage: 'l0' }, 'ask S2'],
    ['which belongs to an earlier cluster', 1, { lineage: 'l2', parent }, `${restores} S4`],
  ])('S2: this node is not a voter in the snapshot, %s', (_, index, more, expected) => {
    const voters = [member('d'), member('e'), member('f')];
    const lost = { memberId: 'ma', clusterId: 'c1', ...(index && { index }) };
    const facts = {
      identity: { ...known, ...more },
      data: { kind: 'none', lost },
      peers: lostDiskPeers,
      store: 'snapshot',
      origin: { requiredSize: 3, lineage: 'l1', raftIndex: 50, voters },
    } as const;
    expect(summarize(lifecycleFacts(facts))).toBe(expected);
  });

  test('S2: one later member and two new machines do not restore while all voters are away', () => {
    const voters = [member('d'), member('e'), member('f')];
    const facts = {
      identity: known,
      data: { kind: 'none', lost: { memberId: 'ma', clusterId: 'c1', index: 90 } },
      store: 'snapshot',
      origin: { requiredSize: 3, lineage: 'l1', raftIndex: 50, voters },
    } as const;
    expect(summarize(lifecycleFacts({ ...facts, peers: lostDiskPeers }))).toBe(`${restores} S4`);
    expect(summarize(lifecycleFacts({ ...facts, peers: newPeers }))).toBe('ask S2');
  });

  test.each([
    ['without an order', snapshot, 'ask S2'],
    ['on an operator’s request', { ...snapshot, isOrdered: true } as const, `${restores} S4`],
  ])(
    'S2: a machine’s remembered voters are weighed against a proposal made %s',
    (_, proposed, expected) => {
      const origin = {
        requiredSize: 3,
        raftIndex: 50,
        voters: [member('a'), member('b'), member('c')],
      };
      const lost = {
        memberId: 'ma',
        clusterId: 'c1',
        index: 90,
        voters: [member('a'), member('d')],
      };
      const peers = [peer('b', { data: 'lost' }), proposer('c', proposed)];
      const data: OwnData = { kind: 'none', lost };
      const facts = { identity: known, data, peers, store: 'snapshot', origin } as const;
      expect(summarize(lifecycleFacts(facts))).toBe(expected);
    },
  );

  test.each([
    ['left before the snapshot, which contains all its writes', 'd', 40, 'act S4'],
    ['has left, but has writes that the snapshot lacks', 'd', 60, 'wait S2'],
    ['is a voter in the snapshot', 'c', 40, 'wait S2'],
  ])('S2: another node has data and %s', (_, name, index, expected) => {
    const voters = [member('a'), member('b'), member('c')];
    const origin = { requiredSize: 3, lineage: 'l1', raftIndex: 50, voters };
    const holder = peer('d', {
      data: 'readable',
      lineage: 'l1',
      clusterId: 'c1',
      memberMarks: [memberHash(`m${name}`, '')],
      log: { term: 2, index, isOlder: false },
    });
    const peers = [...lostDiskPeers, holder];
    const facts = { identity: known, peers, store: 'snapshot', origin } as const;
    const { kind, rule } = decide(lifecycleFacts(facts));
    expect(`${kind} ${rule}`).toBe(expected);
    const proposal = { identity: known, peers, nonce: 'n', origin };
    const restore = { choice: snapshot, hasFetched: true, order: null };
    const step = planStep({ ...proposal, restore });
    const plan = planOf(step);
    const own = { ...known, plan: { stage: 'acknowledged', plan } } as const;
    const agreed = peers.map((one) =>
      one === holder ? one : { ...one, plan: { id: plan.id, stage: 'acknowledged' as const } },
    );
    const next = planStep({ ...proposal, identity: own, peers: agreed, restore });
    expect(next.kind).toBe(kind === 'act' ? 'commit' : 'release');
  });

  test.each<[string, number, number, readonly Peer[], OperatorRestoreRequest | null, string]>([
    ['a cluster that had grown', 3, 5, newPeers, null, 'ask S4'],
    [
      'a cluster that had grown, with an operator’s confirmation',
      3,
      5,
      newPeers,
      approve,
      'act S4',
    ],
    ['a cluster that had shrunk', 5, 3, newPeers, null, 'ask S4'],
    ['a cluster that had shrunk, with a node missing', 5, 3, newPeers.slice(0, 1), null, 'wait S7'],
    ['a cluster that was restored in order to grow', 3, 1, newPeers, null, 'act S4'],
  ])(
    'S4: new nodes compare their size setting with the snapshot of %s',
    (_, own, reached, nodes, order, expected) => {
      const peers = nodes.map((one) => ({ ...one, requiredSize: own }));
      const origin = { requiredSize: reached, voters: [] };
      const facts = { identity: identity('a', { requiredSize: own }), peers, origin, order };
      const { kind, rule } = decide(lifecycleFacts({ ...facts, store: 'snapshot' }));
      expect(`${kind} ${rule}`).toBe(expected);
    },
  );

  test('S4: a new node with an old size asks, even if its peers match the snapshot', () => {
    const peers = ['b', 'c', 'd', 'e'].map((name) => peer(name, { data: 'lost', requiredSize: 5 }));
    const origin = { requiredSize: 5, voters: [] };
    const { kind, rule } = decide(lifecycleFacts({ peers, origin, store: 'snapshot' }));
    expect(`${kind} ${rule}`).toBe('ask S4');
  });

  test.each<[string, Partial<Peer>, string]>([
    ['resists that rival', { withstands: true }, 'wait S15'],
    ['resisted it, but is down', { withstands: true, liveness: 'failed' }, 'act S15'],
    ['resisted it, but has lost its data', { withstands: true, data: 'lost' }, 'act S15'],
    ['has the data that the rival replaced', {}, 'act S15'],
  ])(
    'S15: a node with a lost disk decides whether to join a rival when a peer %s',
    (_, peerOverrides, expected) => {
      const holder = peer('b', {
        data: 'readable',
        clusterId: 'c1',
        lineage: 'l1',
        ...peerOverrides,
      });
      const facts = { identity: known, peers: [holder], answer: clusterAnswer() };
      const { kind, rule } = decide(lifecycleFacts(facts));
      expect(`${kind} ${rule}`).toBe(expected);
    },
  );

  test('S15: a cluster discarded before it had a record finds its successor by plan ID', () => {
    const plan = { id: 'p1', coordinator: 'a', members: [] };
    const own = identity('a', { plan: { stage: 'launched', plan } });
    const parent = { lineage: 'l1', snapshotId: 's1', revision: 9, replaces: 'p1' };
    const successorCluster = {
      clusterId: 'c2',
      record: { lineage: 'l2', requiredSize: 1, parent },
    };
    expect(isRebuiltFrom(own, successorCluster)).toBe(true);
    expect(isRebuiltFrom(identity('a'), successorCluster)).toBe(false);
  });

  describe('S2: nodes have the names and addresses of all voters', () => {
    const voters = ['a', 'b', 'c'].map((name) => ({ ...member(name), machine: `i-${name}` }));
    const factsWithMachines = (own: Identity, peers: readonly Peer[], before = '') =>
      lifecycleFacts({
        identity: own,
        machine: `i-${before}a`,
        store: 'snapshot',
        peers: peers.map((one) => ({ ...one, machine: `i-${before}${one.name}` })),
        origin: { requiredSize: 3, voters },
      });

    test.each([
      ['new ones', identity('a'), newPeers],
      ['ones that received the disks with the identity files', known, lostDiskPeers],
    ])(
      'but are different machines (%s), so the cloud is asked about the old ones',
      (_, own, peers) => {
        const facts = factsWithMachines(own, peers, 'new-');
        expect(summarize(facts)).toBe('ask S2');
        const { machinesMissed, membersMissed } = decide(facts).facts;
        expect(machinesMissed).toBe('i-a i-b i-c');
        const membersPresumedLost = String(membersMissed);
        expect(summarize({ ...facts, membersPresumedLost })).toBe(`${restores} S4`);
      },
    );

    test('and are the same machines, so they restore', () => {
      expect(summarize(factsWithMachines(identity('a'), newPeers))).toBe(`${restores} S4`);
    });

    test('but the cloud has not identified one machine yet, so they ask the operator', () => {
      const facts = factsWithMachines(identity('a'), newPeers);
      const own = { ...facts, machine: null, machineIsUnknown: true };
      const [{ machine: _, ...first }, ...others] = facts.peers as [Peer, ...Peer[]];
      const peers = [{ ...first, machineIsUnknown: true } as const, ...others];
      expect([own, { ...facts, peers }].map(summarize)).toEqual(['ask S2', 'ask S2']);
      expect(decide(own).facts).toMatchObject({ machinesMissed: 'i-a' });
    });
  });

  test('S2: a missing member is listed by address, because its name may be reused', () => {
    const facts = { peers: newPeers, store: 'snapshot', origin: absentOrigin } as const;
    expect(decide(lifecycleFacts(facts)).reason).toContain(`may still have data: ${missingVoters}`);
  });

  test('moves data of the old lineage aside only if there is any', () => {
    const moved = (data: OwnData) =>
      decide(
        lifecycleFacts({
          data,
          identity: known,
          answer: clusterAnswer({ record: replacementRecord }),
        }),
      );
    expect(moved(readable)).toHaveProperty('moveAside', 'superseded');
    expect(moved(unreadable)).toHaveProperty('moveAside', 'superseded');
    expect(moved({ kind: 'none' })).not.toHaveProperty('moveAside');
  });

  test.each([
    ['lacks what ours wrote without it', 'c', 95, 's1', 'ask S15'],
    ['lacks what ours wrote without its source', 'c', 95, ownDataId('mc'), 'ask S15'],
    ['has all of ours', 'c', 90, 's1', 'act remove-dead-then-rejoin S15'],
    ['comes of another member', 'c', 95, ownDataId('mb'), 'act remove-dead-then-rejoin S15'],
    ['is of members that were never away', 'x', 95, 's1', 'act remove-dead-then-rejoin S15'],
  ])('S15: a restored cluster has replaced ours, and %s', (...given) => {
    const [, absentee, revision, snapshotId, decision] = given;
    const logEnd = { term: 2, index: 100, revision };
    const servedWithout = [member(absentee)];
    const data: OwnData = { kind: 'readable', member: null, logEnd, servedWithout };
    const record = {
      ...replacementRecord,
      parent: { ...replacementRecord.parent, revision: 90, snapshotId },
    };
    const answer = clusterAnswer({ record, members: [member('c'), member('a')] });
    expect(summarize(lifecycleFacts({ data, identity: known, answer }))).toBe(decision);
  });

  test('S15: a cluster rebuilt from a member that had left ours is not a successor', () => {
    const members = ['a', 'b'].map((name) => member(name));
    const logEnd = { term: 2, index: 100, revision: 95 };
    const data: OwnData = { kind: 'readable', member: null, logEnd, members };
    const parent = { ...replacementRecord.parent, revision: 90, snapshotId: ownDataId('mc') };
    const answer = clusterAnswer({
      record: { ...replacementRecord, parent },
      members: [member('c')],
    });
    expect(summarize(lifecycleFacts({ data, identity: known, answer }))).toBe('ask S15');
    const listed = { ...data, members: [...members, member('c')] };
    const others = clusterAnswer({
      record: { ...replacementRecord, parent },
      members: [member('c'), member('a')],
    });
    expect(summarize(lifecycleFacts({ data: listed, identity: known, answer: others }))).toContain(
      'act ',
    );
  });

  test('S15: a second restore does not make up for writes that the first one lacks', () => {
    const logEnd = { term: 2, index: 100, revision: 95 };
    const data: OwnData = { kind: 'readable', member: null, logEnd, servedWithout: [member('c')] };
    const parent = { lineage: 'l2', snapshotId: 's2', revision: 1_000_000_000 };
    const record = { lineage: 'l3', requiredSize: 3, parent, ancestors: [{ lineage: 'l1' }] };
    const answer = clusterAnswer({ record, members: [member('c'), member('a')] });
    expect(summarize(lifecycleFacts({ data, identity: known, answer }))).toBe('ask S15');
  });
});

const claims: readonly DataClaim[] = ['none', 'lost', 'readable', 'unreadable'];

const anyPeer = (name: string): fc.Arbitrary<Peer> =>
  fc
    .record({
      liveness: fc.constantFrom('alive', 'alive', 'suspect', 'failed', 'left'),
      status: fc.constantFrom('surveying', 'planning', 'restoring', 'starting', 'running'),
      data: fc.constantFrom(...claims),
      lineage: fc.constantFrom(null, 'l1', 'l2'),
      snapshot: fc.constantFrom(null, snapshot, replacing),
    })
    .map(({ snapshot: pinned, ...rest }) =>
      peer(name, {
        plan: pinned === null ? null : proposer(name, pinned).plan,
        ...rest,
      } as Partial<Peer>),
    );

const stages = ['acknowledged', 'committed', 'launched'] as const;

const anyFacts: fc.Arbitrary<LifecycleFacts> = fc
  .record({
    data: fc.constantFrom<OwnData>({ kind: 'none' }, readable, unreadable),
    identity: fc.constantFrom<Identity>(
      identity('a'),
      known,
      singleNode,
      { ...known, requiredSize: 1 },
      ...stages.flatMap((stage) => [
        bound(stage),
        bound(stage, known, replacing),
        { ...identity('a'), plan: { stage, plan: { id: 'p0', coordinator: 'id-a', members: [] } } },
      ]),
    ),
    adoptedPid: fc.constantFrom(null, null, 7),
    removedByCluster: fc.boolean(),
    answer: fc.constantFrom<ClusterAnswer>({ kind: 'silent' }, { kind: 'silent' }, clusterAnswer()),
    peers: fc.tuple(anyPeer('b'), anyPeer('c'), anyPeer('d')),
    count: fc.nat(3),
    store: fc.constantFrom<StoreFact>(
      'none',
      'unread',
      'unreadable',
      'empty',
      'snapshot',
      'ambiguous',
    ),
    restorePolicy: fc.constantFrom('auto', 'manual'),
    order: fc.constantFrom(null, null, approve, rollbackRequest, rebuild),
    origin: fc.constantFrom(null, origin),
  })
  .map(({ peers, count, ...rest }) =>
    lifecycleFacts({ ...rest, peers: peers.slice(0, count) } as Partial<LifecycleFacts>),
  );

const hasData = ({ data, status }: Peer) =>
  data === 'readable' || data === 'unreadable' || status === 'running';

const isRequested = ({ order, peers, identity: own }: LifecycleFacts) =>
  order?.kind === 'goBack' ||
  order?.kind === 'rebuild' ||
  peers.some(
    ({ plan }) => own.lineage !== null && plan?.proposal?.snapshot?.replaces === own.lineage,
  );

const isBound = ({ plan }: Identity) => plan !== null && plan.stage !== 'launched';

describe('for any facts', () => {
  let cases: { facts: LifecycleFacts; path: string | null }[] = [];

  // Generating the facts takes most of the time, so all rules are checked on the same ones.
  beforeAll(async () => {
    cases = (await fc.sample(anyFacts, { numRuns: 20_000, seed: 4 })).map((facts) => {
      const decision = decide(facts);
      return { facts, path: decision.kind === 'act' ? decision.path : null };
    });
    return () => {
      cases = [];
    };
  });

  function assertAlways(holds: (facts: LifecycleFacts, path: string | null) => boolean): void {
    expect(cases.find(({ facts, path }) => !holds(facts, path))).toBeUndefined();
  }

  test('S7: never bootstraps unless the backup store is known to be empty', () => {
    assertAlways(
      (facts, path) =>
        path !== 'bootstrap-new' ||
        isBound(facts.identity) ||
        facts.store === 'none' ||
        facts.store === 'empty',
    );
  });

  test('S2: never restores without an operator’s request while a peer has data', () => {
    assertAlways(
      (facts, path) =>
        path !== 'restore-from-snapshot' ||
        isBound(facts.identity) ||
        isRequested(facts) ||
        !facts.peers.some(hasData),
    );
  });

  test('S2: never restores over local data without a request or a plan', () => {
    assertAlways(
      (facts, path) =>
        path !== 'restore-from-snapshot' ||
        isBound(facts.identity) ||
        isRequested(facts) ||
        facts.data.kind === 'none',
    );
  });

  test('S4: never restores under the manual policy without an operator’s approval', () => {
    assertAlways(
      (facts, path) =>
        path !== 'restore-from-snapshot' ||
        facts.restorePolicy === 'auto' ||
        isBound(facts.identity) ||
        facts.order !== null ||
        facts.peers.some(({ plan }) => plan?.proposal?.snapshot !== undefined),
    );
  });

  test('S8: a node that lost its disk never bootstraps a new cluster', () => {
    assertAlways(
      ({ data, identity: own }, path) =>
        path !== 'bootstrap-new' ||
        isBound(own) ||
        !(data.kind === 'none' && (own.memberId !== null || own.plan?.stage === 'launched')),
    );
  });
});

test.each([
  ['acknowledged', `${restores} S4`],
  ['launched', 'ask S4'],
])('S4: with the manual policy, a peer’s %s restore request leads to "%s"', (stage, expected) => {
  const coordinator = proposer('b', { ...snapshot, isOrdered: true });
  const peers = [{ ...coordinator, plan: { ...coordinator.plan, stage } }, peer('c')];
  const facts = lifecycleFacts({ peers, store: 'snapshot', restorePolicy: 'manual' });
  expect(summarize(facts)).toBe(expected);
});
