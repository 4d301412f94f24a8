import { describe, expect, test, vi } from 'vitest';
import { defragmentationRequest } from '../../../../machines/defrag/decisions.ts';
import {
  createEndpointPool,
  type EndpointPool,
} from '../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import { lockKey, pauseKey } from '../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { defragment, measureDatabases } from '../../../../src/cluster/defrag/defragment.ts';
import { defragEffects } from '../../../../src/cluster/defrag/effects.ts';
import {
  clientOf,
  machineAt,
  memberIdOf,
  resultOf,
  settledWorld,
  stopAllE2d,
  type WorldRun,
} from '../../tools/simulation/checkers/run-world.ts';

interface Fragmented {
  readonly run: WorldRun;
  readonly pool: EndpointPool;
  /** Defragments all members. */
  readonly begin: (maxStallMs?: number) => ReturnType<typeof defragment>;
}

/** Three members whose databases are mostly free space. Their e2d daemons are paused. */
async function fragmented(diskFreeBytes = 2 ** 37): Promise<Fragmented> {
  const run = await settledWorld();
  stopAllE2d(run.world);
  const { etcd, time } = run.world;
  const pool = createEndpointPool({}, (url) => etcd.endpoint('10.0.9.9', url));
  const url = machineAt(run.world, 0).config.urls.clientAdvertise;
  const endpoint = pool.at(url);
  await resultOf(run, etcd.flood('10.0.9.9', url, 500_000_000));
  await resultOf(run, endpoint.compact(1));
  const deps = {
    endpoint,
    endpoints: pool,
    clock: time,
    nodeName: 'ann@db1',
    peers: () => [],
    requiredSize: 3,
    disks: async () =>
      [0, 1, 2].map((at) => {
        const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = machineAt(run.world, at)
          .config.urls;
        return { peerUrl, clientUrl, liveness: 'alive' as const, diskFreeBytes };
      }),
  };
  const memberIds = [...etcd.clusters().values()].flatMap(({ members }) =>
    members.map(({ id }) => id),
  );
  const begin = (maxStallMs = 30_000) => defragment(deps, { memberIds, maxStallMs });
  return { run, pool, begin };
}

test('S14: members are defragmented one at a time, the leader last', async () => {
  const { run, pool, begin } = await fragmented();
  const cluster = {
    own: pool.at(machineAt(run.world, 0).config.urls.clientAdvertise),
    endpoints: pool,
  };
  const measured = await resultOf(run, measureDatabases(cluster, new AbortController().signal));
  const leaderId = async () => (await resultOf(run, cluster.own.status())).leaderId;
  expect(measured.at(-1)?.memberId).toBe(await leaderId());
  const { members, obstacle } = await resultOf(run, begin(), 30_000);
  expect(obstacle).toBeUndefined();
  expect(members.map(({ memberId }) => memberId).toSorted()).toEqual(
    measured.map(({ memberId }) => memberId).toSorted(),
  );
  expect(members.at(-1)?.memberId).toBe(measured.at(-1)?.memberId);
  for (const { laterBytes } of members) expect(laterBytes).toBeLessThan(1_000_000);
  expect(await leaderId()).not.toBe(measured.at(-1)?.memberId);
  expect(await resultOf(run, cluster.own.get(lockKey))).toBeNull();
});

test('S27: disk space is checked again under the lock', async () => {
  const { run, begin } = await fragmented(2 ** 20);
  expect(await resultOf(run, begin(), 30_000)).toMatchObject({
    members: [],
    obstacle: { kind: 'refused', refusal: { rule: 'S27' } },
  });
});

test('S14: an automatic run skips a member that was defragmented since it was measured', async () => {
  const run = await settledWorld([], { options: { 'defrag-max-stall': 'off' } });
  const first = machineAt(run.world, 0);
  const url = first.config.urls.clientAdvertise;
  await resultOf(run, run.world.etcd.flood('10.0.9.9', url, 500_000_000));
  await resultOf(run, clientOf(run.world, first).compact(1));
  const defragmentOn = async (at: number, memberIds: readonly string[]) => {
    const { resources, driver } = machineAt(run.world, at).e2dProcess!.node;
    const request = { ...defragmentationRequest(driver.snapshot.context), maxStallMs: 30_000 };
    const { signal } = new AbortController();
    const work = defragEffects(resources).defragment({ ...request, memberIds }, signal);
    const { members, obstacle } = await resultOf(run, work, 10_000);
    expect(obstacle).toBeUndefined();
    return members.map(({ memberId }) => memberId);
  };
  const [done = '', ...others] = run.world.machines.map(memberIdOf);
  expect(await defragmentOn(0, [done])).toEqual([done]);
  expect((await defragmentOn(1, [done, ...others])).toSorted()).toEqual(others.toSorted());
});

test('an operator can defragment members that have nothing to release', async () => {
  const { run, begin } = await fragmented();
  await resultOf(run, begin(), 30_000);
  expect((await resultOf(run, begin(), 30_000)).members).toHaveLength(3);
});

describe('S14: no member is defragmented', () => {
  const lockPut = (given: string) => ({ kind: 'put', key: lockKey, value: given }) as const;

  test.each<[string, (cluster: Fragmented) => Promise<unknown>, object]>([
    [
      'while another one is away',
      async ({ run }) => {
        machineAt(run.world, 2).killEtcd();
        await run.pass(5_000);
      },
      {
        kind: 'refused',
        refusal: { sentence: expect.stringContaining('only one member may be down at a time') },
      },
    ],
    [
      'while an operator has paused the cluster',
      ({ run, pool }) => resultOf(run, clientIn(run, pool).put(pauseKey, '{}')),
      { kind: 'refused', refusal: { command: 'e2d cluster resume' } },
    ],
    [
      'while another node has the lock',
      async ({ run, pool }) => {
        const etcd = clientIn(run, pool);
        const leaseId = await resultOf(run, etcd.grantLease(600));
        const put = { ...lockPut('{"node":"n2","change":"restart"}'), leaseId };
        await resultOf(run, etcd.transact({ conditions: [], success: [put] }));
      },
      { kind: 'busy', holder: 'n2' },
    ],
    [
      'while a copy of its database is on its way',
      async ({ run, pool }) => {
        for (const { config } of run.world.machines) {
          pool.at(config.urls.clientAdvertise).transfers = () => Promise.resolve(1);
        }
      },
      {
        kind: 'refused',
        refusal: { sentence: expect.stringContaining('is transferring a copy of its database') },
      },
    ],
  ])('%s', async (_, arrange, obstacle) => {
    const cluster = await fragmented();
    await arrange(cluster);
    const outcome = await resultOf(cluster.run, cluster.begin(), 30_000);
    expect(outcome).toMatchObject({ members: [], obstacle });
  });

  test('if it would stall for longer than allowed', async () => {
    const { run, begin } = await fragmented();
    const outcome = await resultOf(run, begin(100), 30_000);
    expect(outcome).toMatchObject({ members: [], obstacle: { kind: 'tooLong' } });
  });
});

function clientIn({ world }: WorldRun, pool: EndpointPool) {
  return pool.at(machineAt(world, 0).config.urls.clientAdvertise);
}

test.each([
  ['transfers', {}],
  ['defragment', { wasUnderWay: true }],
] as const)('a timeout in %s says whether the member was stalled', async (call, expected) => {
  const { run, pool, begin } = await fragmented();
  const fault = new EtcdError('deadline', 'No answer came in time.');
  for (const { config } of run.world.machines) {
    vi.spyOn(pool.at(config.urls.clientAdvertise), call).mockRejectedValue(fault);
  }
  const { obstacle } = await resultOf(run, begin());
  expect(obstacle).toEqual({ kind: 'failed', fault: fault.toInfo(), ...expected });
});
