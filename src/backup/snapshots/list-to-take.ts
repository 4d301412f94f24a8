import { histories } from '../../../machines/backup/snapshot-order.ts';
import type { Catalogue, Listing } from '../catalogue/read-catalogue.ts';
import type { Bounds } from '../store/object-store.ts';

/** Lists a store for a node that adds snapshots to it, at a cost that does not grow with it. */
export class ListToTake {
  /** The latest snapshot that this node has taken, or found when it looked at all of them. */
  #latestId: string | null = null;

  /**
   * Where another node has taken the latest snapshot, all are looked at: by a wrong clock, others
   * of it may stand among the old ones.
   */
  async list(catalogue: Catalogue, lineage: string, bounds: Bounds): Promise<Listing> {
    const latestOf = ({ entries }: Listing) => histories(entries).get(lineage)?.[0]?.id ?? null;
    if (this.#latestId !== null) {
      const listing = await catalogue.list({ ...bounds, isLatestEnough: true });
      if (latestOf(listing) === this.#latestId) return listing;
    }
    const listing = await catalogue.list(bounds);
    this.#latestId = latestOf(listing);
    return listing;
  }

  noteTaken(id: string): void {
    this.#latestId = id;
  }
}
