import {
  damagedMembers,
  latestVerdicts,
  type MemberVerdict,
  memberVerdictKey,
  settledDisputeKey,
} from '../../../../machines/backup/verdict-records.ts';
import type { ClusterId, Member, MemberId } from '../../../../machines/facts.ts';
import type { Bounds, ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import { createSignedMarker, type Signer } from '../listing/signed-markers.ts';
import type { StoreView } from '../open-snapshots.ts';

/** S38: the members that are known to be damaged. The backup store tells all other writers. */
export class MemberVerdicts {
  readonly #open: (() => Promise<StoreView>) | undefined;
  #latest: readonly MemberVerdict[] = [];

  constructor(open?: () => Promise<StoreView>) {
    this.#open = open;
  }

  /** Includes the members of other clusters, and those that have been removed. */
  get damaged(): readonly MemberVerdict[] {
    return this.#latest.filter(({ isDamaged }) => isDamaged);
  }

  damagedIn({ clusterId }: { readonly clusterId: ClusterId }): readonly MemberId[] {
    return this.damaged.filter((one) => one.clusterId === clusterId).map((one) => one.memberId);
  }

  damagedAmong(clusterId: ClusterId | null, members: readonly Member[]): readonly Member[] {
    return damagedMembers(this.#latest, clusterId, members);
  }

  note({ verdicts }: Pick<Listing, 'verdicts'> = {}): void {
    if (verdicts) this.#latest = latestVerdicts([...this.#latest, ...verdicts]);
  }

  async record(
    memberIds: readonly MemberId[],
    { clusterId, isDamaged, signal }: Pick<MemberVerdict, 'clusterId' | 'isDamaged'> & Bounds,
  ): Promise<void> {
    for (const memberId of memberIds) {
      const last = this.#latest.find((v) => v.clusterId === clusterId && v.memberId === memberId);
      if ((last?.isDamaged ?? false) === isDamaged) continue;
      const verdict = { clusterId, memberId, isDamaged, number: (last?.number ?? 0) + 1 };
      if (this.#open) {
        const { catalogue, keys } = await this.#open();
        const name = memberVerdictKey(verdict);
        await createSignedMarker(catalogue.store.objects, name, { keys, signal });
      }
      this.note({ verdicts: [verdict] });
    }
  }
}

/** Ends a dispute in favor of the latest history. */
export function settleDispute(
  objects: ObjectStore,
  { snapshotId }: { readonly snapshotId: string },
  signer: Signer,
): Promise<void> {
  return createSignedMarker(objects, settledDisputeKey(snapshotId), signer);
}
