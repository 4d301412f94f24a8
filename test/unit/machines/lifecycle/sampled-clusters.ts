import * as fc from 'fast-check';
import type { NodeContext } from '../../../../machines/context.ts';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import type { ClusterAnswer, Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { makeDecision } from '../../../../machines/node/current-decision.ts';
import { recordPeers } from '../../../../machines/node/peers.ts';
import type { NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import { identity, member, peer, peerUrlOf, settings, status } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed } from '../../../support/chart-run.ts';

type Facts = Partial<NodeContext>;

const deciding = new ChartRun().done('prepare', prepared()).snapshot;
const end = { term: 2, index: 9, revision: 7 };

/** What the disks of a node may hold. */
function disksOf(name: string, requiredSize: number) {
  const owner = { memberId: `m${name}`, clusterId: 'c1' };
  const fresh = identity(name, { requiredSize });
  const known = { ...fresh, ...owner, lineage: 'l1' };
  const intact = { kind: 'readable', member: owner, logEnd: end } as const;
  const broken = { kind: 'unreadable', problem: 'damaged' } as const;
  const disk = (data: OwnData, remembered: NodeContext['identity'] = known): Facts => ({
    data,
    identity: remembered,
  });
  const none = { kind: 'none' } as const;
  return {
    new: disk(none, fresh),
    lost: disk(none),
    lostWithState: disk({ ...none, lost: { ...owner, requiredSize, rememberedIn: '/m' } }, fresh),
    lostCopy: disk(none, { ...known, formerMembers: [{ id: 'mx', peerUrl: peerUrlOf('x') }] }),
    standby: disk(none, { ...fresh, standsBy: { clusterId: 'c1', names: ['x'] } }),
    intact: disk(intact),
    older: disk({ ...intact, reached: 20 }),
    former: disk({ ...intact, ranLast: { memberId: 'm2', clusterId: 'c1' } }),
    superseded: disk(intact, { ...known, supersededBy: { clusterId: 'c2', lineage: 'l2' } }),
    brokenWal: disk({ ...broken, check: { damaged: 'wal', problem: 'cut', end } }),
    brokenDatabase: disk({ ...broken, check: { damaged: 'database', problem: 'cut' } }),
    rejected: disk({ ...broken, check: { damaged: null, end } }),
    unchecked: disk({ ...broken, check: 'failed', checkError: 'EIO' }),
  };
}

/** What the backup store of these nodes may hold. */
function storesOf(names: readonly string[]) {
  const originOn = (voters: readonly string[]) => ({
    ...{ requiredSize: voters.length, lineage: 'l1', raftIndex: 5 },
    voters: voters.map((name) => member(name)),
  });
  const own = { store: 'snapshot', storeOrigin: originOn(names) } as const;
  const storePoint = { name: 's1@7', peerUrls: names.map(peerUrlOf) };
  return {
    none: { store: 'none' },
    empty: { store: 'empty' },
    own,
    gap: { ...own, storePoint },
    otherMachines: { ...own, storeOrigin: originOn(['x', 'y', 'z']) },
    otherSize: { ...own, storeOrigin: originOn(['a', 'b', 'c', 'y', 'z']) },
    external: { ...own, storeOrigin: { ...originOn(['y']), isExternal: true } },
    ambiguous: { store: 'ambiguous' },
    inDoubt: { store: 'inDoubt' },
    newestMissing: { store: 'inDoubt', storePoint },
    unreadable: { store: 'unreadable' },
    earlierLineage: { store: 'unreadable', storePoint },
  } satisfies Record<string, Facts>;
}

function answerOf(names: readonly string[], record: object = {}): ClusterAnswer {
  const members = names.map((name) => member(name));
  return {
    ...{ kind: 'answers', clusterId: 'c2', members, answering: members.map(({ id }) => id) },
    record: { lineage: 'l2', requiredSize: names.length, ...record },
  };
}

const parent = { lineage: 'l1', snapshotId: 's1', revision: 7 };
const surroundings = {
  quiet: {},
  failingDiscovery: { undiscovered: ['DNS fails.'] },
  etcdWithoutGossip: { unheard: ['http://x:2379'] },
  otherCluster: { answer: answerOf(['v', 'w', 'x', 'y', 'z']) },
  restoredCluster: { answer: answerOf(['x', 'y', 'z'], { parent }) },
} satisfies Record<string, Facts>;

const keyOf = <Table extends object>(table: Table) =>
  fc.constantFrom(...(Object.keys(table) as (keyof Table)[]));

const anyDisk = keyOf(disksOf('a', 3));
const emptyDisk = fc.constantFrom('new', 'lost', 'lostWithState', 'lostCopy', 'standby');

const anyCluster = fc.record({
  // Most questions arise only when no node has data.
  disks: fc.oneof(
    fc.tuple(anyDisk),
    fc.tuple(emptyDisk, emptyDisk, emptyDisk),
    fc.tuple(anyDisk, emptyDisk, anyDisk),
    fc.tuple(anyDisk, anyDisk, anyDisk),
  ),
  /** How gossip sees the third node. */
  third: fc.constantFrom('alive', 'alive', 'alive', 'failed', 'unseen'),
  store: keyOf(storesOf([])),
  around: fc.oneof(fc.constant('quiet' as const), keyOf(surroundings)),
  restorePolicy: fc.constantFrom('auto', 'manual'),
});

export type Drawn = typeof anyCluster extends fc.Arbitrary<infer Value> ? Value : never;

/** Draws clusters without a running etcd. Each live node decides on what the others announce. */
export async function sampleClusters(count: number) {
  return (await fc.sample(anyCluster, { numRuns: count, unbiased: true })).map((drawn) => ({
    drawn,
    nodes: liveNodesOf(drawn),
  }));
}

function liveNodesOf({ disks, third, store, around, restorePolicy }: Drawn): NodeSnapshot[] {
  const requiredSize = disks.length;
  const names = ['a', 'b', 'c'].slice(0, requiredSize);
  const contexts = disks.map((disk, at) => ({
    ...deciding.context,
    ...disksOf(names[at] ?? '', requiredSize)[disk],
    ...storesOf(names)[store],
    ...(requiredSize > 1 && surroundings[around]),
    settings: settings(names[at], { requiredSize, restorePolicy }),
  }));
  const seen = contexts.flatMap((context, at): Peer[] => {
    const liveness = at === 2 ? third : 'alive';
    return liveness === 'unseen' ? [] : [{ ...announcementOf({ ...deciding, context }), liveness }];
  });
  return contexts.slice(0, third === 'alive' ? 3 : 2).map((alone) => {
    const peers = seen.filter(({ name }) => name !== alone.identity.name);
    const context = { ...alone, ...recordPeers(alone, { ...alone, peers }) };
    return { ...deciding, context: { ...context, ...makeDecision(context) } };
  });
}

/** Node `a` runs etcd without quorum, either since its start or after it has served. */
function withoutQuorum(hasServed: boolean): NodeSnapshot {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const data = { kind: 'readable', member: null, members, logEnd: end } as const;
  const timeout = { code: 'deadline', message: 'no answer' } as const;
  const leaderless = status('a', { leaderId: null });
  const run = new ChartRun()
    .done('prepare', prepared({ identity: known, data }))
    .done('launchEtcd', { pid: 7 });
  if (hasServed) run.send(probed()).send(observed(0, { members, statuses: { ma: leaderless } }));
  return run.send(probed({ status: hasServed ? leaderless : timeout, linearizable: timeout }))
    .snapshot;
}

/** Enumerates clusters whose first node runs without quorum, while no other has intact data. */
export function clustersWithoutQuorum() {
  const disks = ['new', 'lost', 'brokenWal', 'brokenDatabase', 'rejected', 'unchecked'] as const;
  const common = { store: 'own', around: 'quiet', restorePolicy: 'auto' } as const;
  const all = disks.flatMap((second): Drawn[] => [
    ...disks.map((last): Drawn => ({ ...common, disks: ['intact', second, last], third: 'alive' })),
    { ...common, disks: ['intact', second, 'intact'], third: 'failed' },
    { ...common, disks: ['intact', second, 'intact'], third: 'unseen' },
  ]);
  return [true, false].map(withoutQuorum).flatMap((running) =>
    all.flatMap((drawn) => {
      const [first, ...others] = liveNodesOf(drawn);
      const { peers = [] } = first?.context ?? {};
      const seeing = (seen: readonly Peer[]): NodeSnapshot => ({
        ...running,
        context: { ...running.context, peers: seen },
      });
      const node = seeing(peers);
      const alone = seeing(peers.map((other) => ({ ...other, liveness: 'failed' })));
      const withSpare = seeing([...peers, peer('x')]);
      return [
        { drawn, node, nodes: [node, ...others] },
        { drawn, node: withSpare, nodes: [withSpare, ...others] },
        ...(drawn.third === 'alive' ? [] : [{ drawn, node: alone, nodes: [alone] }]),
      ];
    }),
  );
}
