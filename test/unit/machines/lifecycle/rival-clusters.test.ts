import { describe, expect, test } from 'vitest';
import { ownDataId } from '../../../../machines/backup/snapshot-id.ts';
import type { ClusterAnswer, Peer } from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import type { LifecycleFacts } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { rivalsOf } from '../../../../machines/lifecycle/rival-clusters.ts';
import { identity, lifecycleFacts, member, peer } from '../../../support/builders.ts';

type Answering = Extract<ClusterAnswer, { kind: 'answers' }>;

const ours = { clusterId: 'c1', lineage: 'l1', parentLineage: 'l0' };
const known = identity('a', { ...ours, memberId: 'ma' });
const running = { status: 'running', data: 'readable' } as const;
const heir = { ...running, clusterId: 'c2', lineage: 'l2', parentLineage: 'l1' };

const peerCases: readonly [string, Partial<Peer>, boolean][] = [
  ['runs what ours was restored as', heir, true],
  [
    'runs on with what ours was restored from',
    { ...running, clusterId: 'c0', lineage: 'l0' },
    true,
  ],
  ['is of our cluster', { ...running, ...ours }, false],
  ['is of another cluster', { ...running, clusterId: 'c9', lineage: 'l9' }, false],
  ['is a second copy of our parent', { ...heir, lineage: 'l3', parentLineage: 'l0' }, false],
  ['has no quorum, and may be a copy', { ...heir, status: 'starting' }, false],
  [
    'has no quorum, and was built by an operator in the place of ours',
    { ...heir, status: 'starting', isHeir: true },
    true,
  ],
  [
    'is only to be built in the place of ours',
    { ...heir, status: 'starting', isHeir: true, plan: { id: 'l2', stage: 'launched' } },
    false,
  ],
  ['is gone', { ...heir, liveness: 'failed' }, false],
  ['does not know its cluster yet', { ...heir, clusterId: null }, false],
];

describe('S15: two clusters with the same origin', () => {
  test.each(peerCases)('decides whether a peer is a rival if it %s', (_, changes, expected) => {
    expect(rivalsOf({ identity: ours, peers: [peer('b', changes)] })).toHaveLength(
      Number(expected),
    );
  });

  test('a node with no cluster, or with an unrelated one, has no rivals', () => {
    const peers = [peer('b', heir), peer('c', { ...running, clusterId: 'c9' })];
    expect(rivalsOf({ identity: identity(), peers })).toEqual([]);
    const first = { clusterId: 'c7', lineage: 'l7' };
    expect(rivalsOf({ identity: first, peers })).toEqual([]);
  });
});

const parent = { lineage: 'l1', snapshotId: 's1', revision: 9 };
const replacedParent = { ...parent, replaces: 'l1' };

function answer(changes: Partial<Answering> = {}): Answering {
  return {
    kind: 'answers',
    clusterId: 'c2',
    members: [member('b')],
    answering: ['mb'],
    record: { lineage: 'l2', requiredSize: 3, parent: replacedParent },
    ...changes,
  };
}

describe('S15: a node whose cluster is still running', () => {
  const facts = lifecycleFacts({
    identity: known,
    data: { kind: 'readable', member: null },
    peers: [peer('c', { ...running, ...ours }), peer('b', heir)],
    answer: answer(),
  });

  test('stays in it even if a copy was restored elsewhere', () => {
    expect(decide(facts)).toMatchObject({ kind: 'act', path: 'restart-existing' });
  });

  test('leaves it once it is known to be replaced, and moves its data aside', () => {
    const decision = { kind: 'act', path: 'join', rule: 'S15', moveAside: 'superseded' };
    expect(decide({ ...facts, successor: 'c2' })).toMatchObject(decision);
  });
});

describe('S15: data of a discarded cluster whose successor currently has no quorum', () => {
  const { clusterId, members, record } = answer();
  const data = { kind: 'readable', member: null } as const;
  const noQuorumAnswer = { kind: 'silent', heir: { clusterId, members, record } } as const;
  const facts = lifecycleFacts({ identity: known, data, answer: noQuorumAnswer });
  const supersededBy = { clusterId: 'c2', lineage: 'l2' };
  const copied = { clusterId, members, record: { lineage: 'l2', requiredSize: 3, parent } };
  const from = { ...replacedParent, snapshotId: ownDataId('mc') };
  const lacking = { clusterId, members, record: { lineage: 'l2', requiredSize: 3, parent: from } };
  const runningPeer = peer('c', { ...running, ...ours });
  const serves = 'act restart-existing';
  const asks = 'ask S15';
  const successorPeer = peer('b', { ...heir, status: 'starting', isHeir: true });

  test.each<readonly [string, Partial<LifecycleFacts>, string]>([
    ['is not served', {}, asks],
    [
      'is not served, and no operator is needed while the successor is present',
      { peers: [successorPeer] },
      'wait S15',
    ],
    ['is still served by a running etcd, which is probed first', { adoptedPid: 7 }, serves],
    ['is served if other members of our cluster have quorum', { peers: [runningPeer] }, serves],
    [
      'is served if our cluster resisted the successor',
      { identity: { ...known, withstood: ['l2'] } },
      serves,
    ],
    [
      'is served if the successor may be a copy',
      { answer: { kind: 'silent', heir: copied } },
      serves,
    ],
    [
      'is served if our cluster has writes that the successor’s source missed',
      {
        data: { ...data, servedWithout: [member('c')] },
        answer: { kind: 'silent', heir: lacking },
      },
      serves,
    ],
    [
      'is not served after a restart, even if no peer announces the successor',
      { answer: { kind: 'silent' }, identity: { ...known, supersededBy } },
      asks,
    ],
    [
      'is served after a restart if our cluster has quorum after all',
      {
        answer: answer({ clusterId: 'c1', members: [member('a')], record: null }),
        identity: { ...known, supersededBy },
      },
      serves,
    ],
    [
      'is rebuilt on an operator’s request',
      {
        identity: { ...known, supersededBy },
        order: { kind: 'rebuild', snapshotId: null, lineage: 'l1' },
        peers: [successorPeer],
      },
      'act restore-from-snapshot',
    ],
  ])('%s', (_, changes, expected) => {
    const decision = decide({ ...facts, ...changes });
    const pathOrRule = decision.kind === 'act' ? decision.path : decision.rule;
    expect(`${decision.kind} ${pathOrRule}`).toBe(expected);
  });

  test('S28: only advises new certificates if the handshake with the successor fails', () => {
    const waiting = {
      ...facts,
      identity: { ...known, supersededBy },
      peers: [successorPeer, peer('x')],
    };
    const decideDistrusting = ({ clientUrl }: { readonly clientUrl: string }) =>
      decide({ ...waiting, answer: { kind: 'silent', distrusted: [clientUrl] } });
    expect(decideDistrusting(successorPeer)).toMatchObject({
      kind: 'wait',
      rule: 'S15',
      remedies: [{ action: 'replace-certificates', text: expect.stringContaining('--ca-cert') }],
    });
    expect(decideDistrusting(peer('x'))).toMatchObject({
      remedies: [{ action: 'start-members' }, { args: ['recover', '--source', 'this-node'] }],
    });
  });
});
