import { clusterRecordKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { DataDir } from '../etcd/disk.ts';
import { replayLog } from '../etcd/durability.ts';
import { writeName, writesIn } from '../etcd/writes.ts';
import { servingClusters } from '../health.ts';
import type { KnownRisk } from '../known-risks.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { lastWrittenLineage } from './deleted-keys.ts';

/**
 * Checks that, if any cluster serves at the end, every acknowledged write that is still on a disk
 * is served. This applies even if more disks were temporarily unavailable or lost than quorum
 * tolerates.
 */
export class ServedWritesChecker implements Checker {
  readonly violations: Violation[] = [];

  finish(world: World): void {
    const served = servedWrites(world);
    if (served === null) return;
    const missingOn = (dataDirs: readonly DataDir[]) => {
      const kept = new Set(dataDirs.flatMap(({ log }) => [...writesIn(log)]));
      return world.acknowledged.filter(({ key, value }) => {
        const name = value === null ? null : writeName(key, value);
        return name !== null && kept.has(name) && !served.has(name);
      });
    };
    const unserved = remainingData(world).filter((data) => missingOn([data]).length > 0);
    const missing = missingOn(unserved.filter((data) => !world.accept(riskOf(world, data))));
    const [first] = missing;
    if (first === undefined) return;
    const message =
      `${missing.length} acknowledged writes are on an available disk but are not served, ` +
      `starting with ${first.key} at revision ${first.revision}`;
    this.violations.push({ rule: 'S2', sentence: message, atMs: world.time.nowMs() });
  }
}

/** Returns the known risk that leaves this data for an operator to decide about, if one does. */
function riskOf(world: World, data: DataDir): KnownRisk | null {
  const serving = servingClusters(world);
  if (serving.includes(data.clusterId)) return null;
  const isInPlace = world.machines.some(({ disk }) => disk.kept === data);
  if (!isInPlace && !world.givenUp.has(lineageOf(data))) return null;
  if (world.recoveries.hasRival(data.clusterId, serving)) return 'recovered-twice';
  return world.wasRemovedFromLostCluster(data) ? 'standby-with-old-data' : null;
}

/** Returns the writes of all serving clusters, or null if none serves. */
function servedWrites({ etcd, clusterIds }: World): ReadonlySet<string> | null {
  const clusters = etcd.clusters();
  const serving = clusterIds.filter((id) =>
    clusters.get(id)?.processes.some(({ role, paused }) => role === 'leader' && !paused),
  );
  if (serving.length === 0) return null;
  return new Set(serving.flatMap((id) => [...etcd.durableWrites(id)]));
}

/**
 * Returns the data on all remaining disks. Excludes lineages that an operator discarded by name
 * and that another cluster has replaced.
 */
function remainingData(world: World): readonly DataDir[] {
  const { machines, givenUp, replaced } = world;
  // Until a cluster has written its record, its data names no lineage, or that of its snapshot.
  const recorded = new Set(
    world.acknowledged.filter(({ key }) => key === clusterRecordKey).map((one) => one.clusterId),
  );
  const isGivenUp = (data: DataDir) =>
    givenUp.has(lineageOf(data)) || (replaced.has(data.clusterId) && !recorded.has(data.clusterId));
  // The data of a rebuild that was undone before its launch is only a copy of the old cluster's.
  const isReplaced = (data: DataDir) =>
    world.hasSuccessor(
      world.clusterIds.includes(data.clusterId)
        ? data.clusterId
        : (world.clusterOfLineage(lineageOf(data)) ?? data.clusterId),
    );
  return machines
    .filter(({ isGone }) => !isGone)
    .flatMap(({ disk }) => [disk.kept, ...disk.aside.map(({ data }) => data)])
    .filter((data) => data !== null)
    .filter((data) => !(isGivenUp(data) && isReplaced(data)));
}

export function lineageOf(data: DataDir): string {
  const record = replayLog(data, 'committed').get(clusterRecordKey);
  if (record === null) return lastWrittenLineage(writesIn(data.log.slice(0, data.commit))) ?? '';
  return (JSON.parse(record.value) as { readonly lineage: string }).lineage;
}
