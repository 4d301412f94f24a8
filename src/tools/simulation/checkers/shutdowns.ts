import type { ClusterId } from '../../../../machines/facts.ts';
import { shutdownDirectory } from '../../../cluster/backup/listing/shutdown-log.ts';
import type { WorldEvent } from '../events.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { lineageOf } from './served-writes.ts';

/** Tells whether new machines hold the claim on a shutdown record of this lineage. */
export function isTakenOver({ store }: World, lineage: string): boolean {
  return [...(store?.objects ?? [])].some(
    ([key, body]) =>
      key.startsWith(`${shutdownDirectory}/${lineage}/`) &&
      body.kind === 'text' &&
      JSON.parse(body.text).by === 'new-machines',
  );
}

/**
 * Checks S29 when a shutdown record is written: its revision covers every acknowledged write. A
 * record that a returning member has already claimed promises nothing.
 */
export class ShutdownChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;

  constructor(world: () => World) {
    this.#world = world;
  }

  happened(event: WorldEvent): void {
    if (event.kind !== 'objectCreated' || !event.key.endsWith('/record.json')) return;
    const world = this.#world();
    const { key, lineage } = event;
    const body = world.store?.objects.get(key);
    if (body?.kind !== 'text' || world.store?.objects.has(key.replace('record', 'claim'))) return;
    const { revision } = JSON.parse(body.text);
    const clusterId = clusterOf(world, lineage);
    if (clusterId === undefined) return;
    // If every member has lost its last writes, none has the revision that clients saw.
    const hasIntact = world.machines.some(
      ({ disk: { data } }) => data?.clusterId === clusterId && data.damage?.kind !== 'skipped',
    );
    const covered = revision + (hasIntact ? 0 : world.damage.missingRevisions(clusterId));
    const missing = world.acknowledged.find(
      (write) => write.clusterId === clusterId && Number(write.revision) > covered,
    );
    if (missing === undefined || world.accept(world.lostClusters.get(clusterId))) return;
    const message = `${key} ends at revision ${revision}, but ${missing.revision} was acknowledged`;
    this.violations.push({ rule: 'S29', sentence: message, atMs: world.time.nowMs() });
  }
}

function clusterOf({ machines }: World, lineage: string): ClusterId | undefined {
  const disks = machines.flatMap(({ disk }) => disk.kept ?? []);
  return disks.find((data) => lineageOf(data) === lineage)?.clusterId;
}
