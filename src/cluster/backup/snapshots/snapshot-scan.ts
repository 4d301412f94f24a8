import type { Proof } from '../../../../machines/backup/digests.ts';
import type { E2dEntry, LogPosition } from '../../../../machines/backup/snapshot-order.ts';
import type {
  Contradiction,
  SnapshotRecord,
  Succession,
} from '../../../../machines/backup/snapshot-record.ts';
import { votersOf } from '../../../../machines/quorum.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { contradicts } from '../digests/compare-history.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import { type DatabaseScan, databaseScanIn, type ScanDatabase } from '../digests/scan-database.ts';
import type { StoredEnd } from '../digests/stored-end.ts';
import {
  judgeSnapshot,
  judgeUnreadable,
  type SnapshotCase,
  type SnapshotJudgement,
} from '../disputes/snapshot-judge.ts';

/** Keeps a snapshot's record far below its size limit. */
const maxRecordedDigests = 20_000;

/** A snapshot whose data is stored, but which is not listed yet. */
export interface FirstSnapshot {
  readonly entry: E2dEntry;
  /** Null if they could not be read. */
  readonly keys: KeyDigests | null;
  /** S38: it contradicts the backup, and is not simply a revert. */
  readonly mayBeDamaged: boolean;
  /** The cluster's backup before the snapshot began. Another writer may have extended it since. */
  readonly before?: { readonly newest: E2dEntry; readonly end: StoredEnd } | undefined;
}

export interface SuccessionVerdict {
  readonly succession: Succession;
  /** The cluster of the previous lineage has lost its data, or was replaced by the lost one. */
  readonly isOtherCluster: boolean;
  /** S38: a lost cluster that returns must still agree with its own backup, which is this one. */
  readonly ownBackup?: Witness;
  /** S38: the snapshot whose history differs only in one value, which no digest could show. */
  readonly otherValueIn?: string;
  /** S38: only the keys differ from this snapshot's history, which may be in a dispute already. */
  readonly otherKeys?: Pick<Contradiction, 'snapshotId' | 'isDisputed'>;
}

interface Witness extends Pick<SnapshotCase, 'history'> {
  readonly end: StoredEnd | null;
}

export interface ScanOptions {
  /** S40: only for the first snapshot of a lineage of `e2d backup`. */
  readonly compareWithEarlier?:
    | ((first: FirstSnapshot, signal: AbortSignal) => Promise<SuccessionVerdict>)
    | undefined;
  readonly scan?: ScanDatabase;
  /** The ID of the etcd process that sends the snapshot. */
  readonly run?: string | undefined;
  /** Where the lineage's backup ends. A snapshot that contradicts it starts a new history. */
  readonly storedEnd?: StoredEnd | null;
  readonly judgedBy?: SnapshotCase;
  readonly onScanned?: (keys: KeyDigests, readFrom: number) => void;
  readonly onScanFailed?: (problem: unknown) => void;
}

interface ScanResult {
  readonly proof: Proof;
  readonly isOtherHistory: boolean;
  readonly contradiction: Contradiction | undefined;
  readonly isUnconfirmed: boolean;
  readonly succession: Succession | undefined;
  readonly keyCount: number | null;
}

/**
 * S35: takes the digests from a snapshot on its way to the backup store. If that fails, the
 * snapshot is stored without them, because an unverified backup is better than none.
 */
export class SnapshotScan {
  readonly #revision: number;
  readonly #from: number;
  readonly #options: ScanOptions & Bounds;
  readonly #scan: DatabaseScan;
  #sizeBytes = 0;
  #failure: { readonly problem: unknown } | null = null;

  constructor(revision: number, options: ScanOptions, { signal }: Bounds) {
    const { scan = databaseScanIn(), storedEnd } = options;
    this.#revision = revision;
    this.#options = { ...options, signal };
    // S38: only the earlier revisions can tell a revert from damage.
    const mayBeReverted = storedEnd && options.judgedBy?.isRevertRuledOut === false;
    this.#from = mayBeReverted ? 1 : Math.min(revision, storedEnd?.verified.revision ?? revision);
    this.#scan = scan({ from: this.#from, signal });
  }

  async *of(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.#sizeBytes += chunk.length;
      await this.#attempt(() => this.#scan.add(chunk));
      yield chunk;
    }
  }

  async finish(record: SnapshotRecord): Promise<ScanResult> {
    const { run, storedEnd, compareWithEarlier, onScanned, onScanFailed, signal } = this.#options;
    const keys = await this.#attempt(() => this.#scan.finish());
    const judged = await this.#judge(keys, record);
    const { id, takenAt, stored } = record;
    const listed = { id, takenAt, storedBytes: stored.sizeBytes, record, proof: null };
    const verdict = await compareWithEarlier?.(
      { entry: { ...listed, kind: 'e2d' }, keys, mayBeDamaged: 'contradiction' in judged },
      signal,
    );
    // S40 comes before S38: another cluster differs from the backup without any damage.
    const byOwnBackup = verdict?.ownBackup && (await this.#judge(keys, record, verdict.ownBackup));
    const { verdicts } = this.#options.judgedBy?.member?.arbiter ?? {};
    const damaged = verdicts?.damagedAmong(record.clusterId ?? '', votersOf(record.members)) ?? [];
    const ofKeys = verdict && disputeOverKeys(verdict, judged, record, damaged.length > 0);
    const contradiction = verdict?.isOtherCluster
      ? byOwnBackup?.contradiction
      : (judged.contradiction ?? ofKeys);
    if (this.#failure !== null) onScanFailed?.(this.#failure.problem);
    const first = Math.max(this.#revision, (keys?.revision ?? 0) - maxRecordedDigests);
    const range = keys?.range(first, keys.revision) ?? { first, digests: '' };
    const differs = keys && storedEnd ? contradicts(keys, storedEnd) : false;
    const isOtherHistory =
      differs || contradiction !== undefined || verdict?.succession.followsRestore === true;
    if (keys !== null) onScanned?.(keys, this.#from);
    // S38: if the members differ, the earlier lineage may have another member's keys without a revert.
    const { followsRestore: _, ...withoutRestore } = verdict?.succession ?? {};
    return {
      proof: { ...range, ...(run !== undefined && { run }) },
      isOtherHistory,
      contradiction,
      isUnconfirmed: judged.isUnconfirmed === true && votersOf(record.members).length > 1,
      succession: verdict && (judged.hasRival || ofKeys) ? withoutRestore : verdict?.succession,
      keyCount: keys?.keyCount ?? null,
    };
  }

  discard(): Promise<void> {
    return this.#scan.discard();
  }

  async #judge(
    keys: KeyDigests | null,
    position: LogPosition,
    witness?: Witness,
  ): Promise<SnapshotJudgement> {
    const { storedEnd = null, judgedBy: usual } = this.#options;
    if (usual === undefined) return {};
    // The empty replacement has objected to the same backup, from the same address.
    if (witness) usual.member?.arbiter.forgetObjection();
    const { end, history } = witness ?? { end: storedEnd, history: usual.history };
    const judgedBy = { ...usual, history };
    return keys === null
      ? judgeUnreadable(this.#failure?.problem, end, judgedBy)
      : judgeSnapshot({ keys, sizeBytes: this.#sizeBytes, position, end }, judgedBy);
  }

  async #attempt<T>(step: () => Promise<T>): Promise<T | null> {
    if (this.#failure !== null) return null;
    try {
      return await step();
    } catch (problem) {
      this.#options.signal.throwIfAborted();
      this.#failure = { problem };
      return null;
    }
  }
}

/**
 * S38: other keys show no revert during a dispute, or while a voter is known to be damaged. Nor does
 * one other value, unless a second member has it too.
 */
function disputeOverKeys(
  { isOtherCluster, otherKeys, otherValueIn }: SuccessionVerdict,
  { contradiction, isUnconfirmed }: SnapshotJudgement,
  { members }: SnapshotRecord,
  hasDamagedVoter: boolean,
): Contradiction | undefined {
  if (isOtherCluster) return undefined;
  const dispute = { hasMajority: false, isRevert: false, isDisputed: true };
  if (otherKeys && !contradiction && (otherKeys.isDisputed || hasDamagedVoter))
    return { ...otherKeys, ...dispute };
  if (otherValueIn === undefined || !isUnconfirmed) return undefined;
  const others = votersOf(members).length > 1 && ({ awaitsAnswers: true } as const);
  return { snapshotId: otherValueIn, ...dispute, ...others };
}
