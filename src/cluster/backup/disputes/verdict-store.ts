import { idsOf } from '../../../../machines/backup/disputes.ts';
import {
  damagedMembers,
  damageReport,
  latestVerdicts,
  type MemberVerdict,
  memberVerdictKey,
  settledDisputeKey,
  type VerdictKind,
  verdictKinds,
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
    return this.#latest.filter(({ kind }) => kind !== 'cleared');
  }

  /** Returns a cluster's members whose verdict is at least this strong. */
  damagedIn(
    { clusterId }: { readonly clusterId: ClusterId },
    weakest: VerdictKind = 'suspected',
  ): readonly MemberId[] {
    const kinds = verdictKinds.slice(verdictKinds.indexOf(weakest));
    return idsOf(this.#latest.filter((v) => v.clusterId === clusterId && kinds.includes(v.kind)));
  }

  damagedAmong(clusterId: ClusterId | null, members: readonly Member[]): readonly Member[] {
    return damagedMembers(this.#latest, clusterId, members);
  }

  report(clusterId: ClusterId | null, members: readonly Member[]) {
    return damageReport(this.#latest, clusterId, members);
  }

  isCertain(cluster: { readonly clusterId: ClusterId }, memberId: MemberId): boolean {
    return this.damagedIn(cluster, 'damaged').includes(memberId);
  }

  note({ verdicts }: Pick<Listing, 'verdicts'> = {}): void {
    if (verdicts) this.#latest = latestVerdicts([...this.#latest, ...verdicts]);
  }

  /** A verdict is never weakened, except by clearing it. */
  async record(
    memberIds: readonly MemberId[],
    kind: VerdictKind,
    { clusterId, signal }: Pick<MemberVerdict, 'clusterId'> & Bounds,
  ): Promise<void> {
    for (const memberId of memberIds) {
      const known = this.#latest.find((v) => v.clusterId === clusterId && v.memberId === memberId);
      const { kind: last = 'cleared', number = 0 } = known ?? {};
      const isStronger = verdictKinds.indexOf(kind) > verdictKinds.indexOf(last);
      if (kind === 'cleared' ? last === kind : !isStronger) continue;
      const verdict = { clusterId, memberId, number: number + 1, kind };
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
