import { describe, expect, test } from 'vitest';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import type { ClusterAnswer, Peer } from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import type { LifecycleFacts } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { withLastMember } from '../../../../machines/lifecycle/older-copy.ts';
import { identity, lifecycleFacts, member, peer } from '../../../support/builders.ts';
import { ChartRun, prepared } from '../../../support/chart-run.ts';

const ours = { memberId: 'ma', clusterId: 'c1' };
const laterMember = { memberId: 'ma2', clusterId: 'c2' };
const logEnd = { term: 2, index: 40 };
const former: OwnData = { kind: 'readable', member: ours, logEnd, ranLast: laterMember };
const known = identity('a', { ...ours, lineage: 'l1' });

/** A peer of our cluster. Its disk is either outdated too (`isOlder`) or fully up to date. */
function mate(name: string, isOlder: boolean): Peer {
  return peer(name, {
    status: 'starting',
    data: 'readable',
    clusterId: 'c1',
    lineage: 'l1',
    log: { ...logEnd, isOlder },
  });
}

function decisionFor(changes: Partial<LifecycleFacts>): string {
  const { kind, rule } = decide(lifecycleFacts({ identity: known, data: former, ...changes }));
  return `${kind} ${rule}`;
}

describe('S2: data from before the machine ran as another member', () => {
  test.each<[string, Partial<LifecycleFacts>, string]>([
    ['waits for an operator when the node is alone', {}, 'ask S2'],
    [
      'waits for an operator when a peer also has such a disk',
      { peers: [mate('b', true)] },
      'ask S2',
    ],
    [
      'waits for an operator when every node has such a disk',
      { peers: [mate('b', true), mate('c', true)] },
      'ask S2',
    ],
    [
      'waits for an operator in a single-node cluster',
      { identity: { ...known, requiredSize: 1 } },
      'ask S2',
    ],
    [
      'is judged by its own cluster if that cluster is serving',
      {
        answer: {
          kind: 'answers',
          clusterId: 'c1',
          via: 'http://b:2379',
          record: null,
          members: [member('a'), member('b'), member('c')],
          answering: ['mb', 'mc'],
        },
      },
      'act S2',
    ],
    [
      'counts as new if it was just restored and has never run',
      {
        identity: {
          ...known,
          plan: { stage: 'launched', plan: { id: 'p', coordinator: 'id-a', members: [] } },
        },
      },
      'act S9',
    ],
  ])('%s', (_, changes, expected) => {
    expect(decisionFor(changes)).toBe(expected);
  });

  test('names the machine that has this node’s disk', () => {
    const data: OwnData = { ...former, ranLast: { ...laterMember, name: 'b' } };
    const decision = decide(
      lifecycleFacts({ identity: known, data, peers: [mate('b', true), mate('c', false)] }),
    );
    expect(decision).toMatchObject({ command: expect.stringContaining('now at http://b:2380') });
  });

  test('is detected from the last member that the machine remembers', () => {
    const data = { kind: 'readable', member: ours, logEnd } as const;
    expect(withLastMember(data, laterMember)).toEqual(former);
    expect(withLastMember(data, { ...laterMember, ...ours })).toBe(data);
    expect(withLastMember({ ...data, member: null }, laterMember)).not.toHaveProperty('ranLast');
  });
});

test('a machine last used in another cluster joins, and warns about what may be missing', () => {
  const answer: ClusterAnswer = {
    kind: 'answers',
    clusterId: 'c1',
    via: 'http://b:2379',
    record: null,
    members: [member('b'), member('c')],
    answering: ['mb', 'mc'],
  };
  const joinReason = (clusterId: string) =>
    decide(lifecycleFacts({ answer, data: { kind: 'none', lost: { memberId: 'ma2', clusterId } } }))
      .reason;
  expect(joinReason('c2')).toMatch(
    /was last a member of cluster c2, .* Writes to the old cluster may be missing/,
  );
  expect(joinReason('c1')).not.toContain('was last a member');
});

test.each<[string, Partial<Peer>, string]>([
  ['is present with its data', {}, 'wait S22'],
  ['is rebuilding the old cluster', { plan: { id: 'p', stage: 'committed' } }, 'wait S22'],
  ['is restarting', { liveness: 'left' }, 'wait S22'],
  ['was removed', { wasRemoved: true }, 'act S13'],
  ['has quorum, but no vacancy', { status: 'running' }, 'act S13'],
  ['has lost its data, too', { data: 'lost' }, 'act S13'],
])(
  'S22: a machine that lost its disk decides whether to join another cluster when a former peer %s',
  (_, mate, expected) => {
    const formerCluster = { data: 'readable', clusterId: 'c2', lineage: 'l2' } as const;
    const run = new ChartRun().done(
      'prepare',
      prepared({
        data: { kind: 'none', lost: { memberId: 'ma2', clusterId: 'c2' } },
        peers: [
          peer('r', { ...formerCluster, ...mate }),
          peer('s', { ...formerCluster, clusterId: 'c3' }),
        ],
      }),
    );
    const members = [member('b'), member('c')];
    const record = { lineage: 'l1', requiredSize: 3 };
    const answer = {
      kind: 'answers',
      clusterId: 'c1',
      members,
      answering: ['mb', 'mc'],
      record,
    } as const;
    run.send({ type: 'cluster.surveyed', atMs: 0, answer });
    expect(run.context.strangers.map(({ name }) => name)).toEqual(['s']);
    expect(`${run.context.decision?.kind} ${run.context.decision?.rule}`).toBe(expected);
  },
);

describe('S15: a cluster restored from ours that has no vacancy for this node', () => {
  const record = {
    lineage: 'l2',
    requiredSize: 3,
    parent: { lineage: 'l1', snapshotId: 's', revision: 9 },
  };
  const listed = ['a', 'b', 'c'].map((name) => member(name));
  test.each([
    [
      'is its replacement if it runs on most of the same machines',
      ['b', 'c', 'd'],
      listed,
      'wait S11',
    ],
    ['may be a copy if it runs on other machines', ['x', 'y', 'z'], listed, 'ask S15'],
    ['may be a copy if it shares only one machine', ['b', 'y', 'z'], listed, 'ask S15'],
    ['may be a copy if the data has no member list', ['b', 'c', 'd'], undefined, 'ask S15'],
  ])('%s', (_, names, members, expected) => {
    const answer: ClusterAnswer = {
      kind: 'answers',
      clusterId: 'c2',
      via: 'http://b:2379',
      record,
      members: names.map((name) => member(name)),
      answering: names.map((name) => `m${name}`),
    };
    const data: OwnData = { kind: 'readable', member: ours, ...(members && { members }) };
    expect(decisionFor({ answer, data })).toBe(expected);
  });
});
