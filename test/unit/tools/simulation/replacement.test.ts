import { expect, test } from 'vitest';
import { votersKeyOf } from '../../../../machines/quorum.ts';
import { changeLogWritersIn } from '../../../../src/tools/simulation/change-faults.ts';
import { storedUpTo } from '../../../../src/tools/simulation/checkers/backup-lifetime.ts';
import { isClusterHealthy } from '../../../../src/tools/simulation/health.ts';
import { contextOf, shutdownWorld } from './shutdown-world.ts';

/** Only a flush can store the last writes in time. */
const changes = { delayMs: 50_000, fullIntervalMs: 86_400_000 };

test.each([
  ['the writer', true],
  ['another node', false],
])('a lost disk of %s is replaced without a snapshot', async (_, isWriter) => {
  const cluster = await shutdownWorld({ size: 3 }, { changes });
  const { world, store, old, pass, until } = cluster;
  await pass(10_000);
  const lost = old.find((one) => changeLogWritersIn(world).includes(one) === isWriter);
  const survivor = old.find((one) => one !== lost);
  const { clusterId, lineage } = survivor.identity;
  const members = () => world.etcd.clusters().get(clusterId).members;
  const { memberId } = lost.identity;
  const isListed = () => members().some(({ id }) => id === memberId);
  const snapshotIds = store.snapshots.map(({ id }) => id);
  void cluster.keepWriting(survivor, 200);
  await pass(1_000);

  const start = lost.powerOff();
  lost.disk.wipe();
  const revision = Number(world.acknowledged.at(-1).revision);
  expect(storedUpTo(store, clusterId)).toBeLessThan(revision);
  start();
  await until(() => !isListed(), 15_000, 20);
  expect(storedUpTo(store, clusterId)).toBeGreaterThanOrEqual(revision);
  await until(() => isClusterHealthy(world));
  await pass(15_000);
  expect(store.snapshots.map(({ id }) => id)).toEqual(snapshotIds);
  expect([...store.objects.keys()].filter((key) => key.includes('e2d.members-'))).toHaveLength(1);

  const reading = survivor.e2dProcess.host.snapshots.read([lineage], new AbortController().signal);
  await pass(1_000);
  const voters = (await reading).origin.voters.map((one) => ({ ...one, learner: false }));
  expect(votersKeyOf(voters as never)).toBe(votersKeyOf(contextOf(survivor).observation.members));
  expect(voters.map(({ id }) => id)).toContain(lost.identity.memberId);
  expect(cluster.violations()).toEqual([]);
});
