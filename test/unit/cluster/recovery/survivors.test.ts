import { expect, test } from 'vitest';
import { rankSources, type SurvivorStatus } from '../../../../machines/recovery/rank-sources.ts';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { askSurvivors, survivorsIn } from '../../../../src/cluster/recovery/survivors.ts';
import { scriptedEndpoint } from '../../adapters/etcd/scripted-endpoint.ts';
import { degraded } from '../../cli/status-example.ts';

const [member] = degraded.members;
const [peer] = degraded.peers;
if (member === undefined || peer === undefined) throw new Error('the example has changed');

const nodeAt = (name: string) => ({ name, clientUrl: `http://${name}:2379` });
const report: StatusReport = {
  ...degraded,
  etcd: { ...degraded.etcd, clientUrl: 'http://m1:2379', data: 'readable', log: null },
  peers: [
    { ...peer, ...nodeAt('m2'), liveness: 'suspect', data: 'readable', log: null },
    { ...peer, ...nodeAt('m3'), liveness: 'alive', data: 'none', log: null },
    { ...peer, ...nodeAt('m4'), liveness: 'failed' },
  ],
  members: ['m1', 'm2', 'm4', 'm5'].map((name) => ({ ...member, ...nodeAt(name), id: name })),
};

async function found(
  reachable: readonly string[],
  inFiles: SurvivorStatus | null = null,
  log: StatusReport['etcd']['log'] = null,
) {
  const at = (url: string) => {
    const status = async () => ({ clusterId: 'c1', revision: 9 }) as never;
    return scriptedEndpoint(url, reachable.some((name) => url.includes(name)) ? { status } : {});
  };
  const pool = { at } as never;
  const options = { pool, readOwn: async () => inFiles, timeoutMs: 1, signal: AbortSignal.any([]) };
  const seen = { ...report, etcd: { ...report.etcd, log } };
  const survivors = await askSurvivors(survivorsIn(seen), options);
  return survivors.map(({ name, hasData, status }) => [name, hasData, status?.revision]);
}

test('S1: lists unresponsive nodes that may have data, but not dead ones', async () => {
  const reachablePeers = [
    ['m1', true, undefined],
    ['m2', true, undefined],
    ['m3', false, undefined],
  ];
  expect(await found([])).toEqual(reachablePeers);
  expect(await found(['m4']), 'only its e2d has ended').toEqual([
    ...reachablePeers,
    ['m4', true, 9],
  ]);
});

test('S15: reads this node’s files if its etcd hangs', async () => {
  const log = { clusterId: 'c1', raftTerm: 4, index: 90, dbSizeBytes: null, isAtRest: true };
  const [own, other] = await found([], { ...log, revision: 70 });
  expect(own).toEqual(['m1', true, 70]);
  expect(other).toEqual(['m2', true, undefined]);
});

test('S15: of two survivors whose etcds do not serve, the one with the longer log is proposed', async () => {
  const logTo = (index: number) => ({ term: 4, index, revision: index - 10, isOlder: false });
  const clusterId = report.cluster.id;
  const seen: StatusReport = {
    ...report,
    etcd: { ...report.etcd, log: logTo(40) },
    peers: [
      { ...peer, ...nodeAt('m2'), clusterId, liveness: 'alive', data: 'readable', log: logTo(90) },
    ],
  };
  const pool = { at: (url: string) => scriptedEndpoint(url, {}) } as never;
  const options = { pool, readOwn: async () => null, timeoutMs: 1, signal: AbortSignal.any([]) };
  const survivors = await askSurvivors(survivorsIn(seen), options);
  const { best, sources } = rankSources({ survivors, snapshots: [], clusterId, lineage: 'l1' });
  expect(best).toMatchObject({ source: { survivor: { name: 'm2' } }, revision: 80 });
  expect(sources[1]).toMatchObject({
    source: { survivor: { isOwn: true } },
    lost: { from: 31, to: 80 },
  });
});

test('S22: reads this node’s files if another cluster answers at its address', async () => {
  const log = { clusterId: 'c2', raftTerm: 4, index: 90, dbSizeBytes: null, isAtRest: true };
  const [own] = await found(['m1'], { ...log, revision: 70 });
  expect(own).toEqual(['m1', true, 70]);
});

test('S15: shows the higher of two revisions for the local data, as the node uses that one', async () => {
  const inFiles = { clusterId: 'c1', raftTerm: 4, index: 90, dbSizeBytes: null, isAtRest: true };
  const log = { term: 4, index: 90, revision: 105, isOlder: false };
  const ownRevision = async (revision: number | null) =>
    (await found([], { ...inFiles, revision }, log))[0]?.[2];
  expect([await ownRevision(104), await ownRevision(106), await ownRevision(null)]).toEqual([
    105, 106, 105,
  ]);
});

test('S1: damaged data blocks a proposal until its node reports the result of a check', () => {
  const unknown = (result: { readonly hasNothingReadable?: true }) => {
    const etcd = { ...degraded.etcd, data: 'none' } as const;
    const peers = [{ ...peer, data: 'unreadable', ...result } as const];
    const survivors = survivorsIn({ ...degraded, etcd, peers, members: [] });
    return rankSources({ survivors, snapshots: [], clusterId: null, lineage: 'l1' })
      .withUnknownRevision;
  };
  expect(unknown({})).toMatchObject([{ name: 'm2' }]);
  expect(unknown({ hasNothingReadable: true })).toEqual([]);
});
