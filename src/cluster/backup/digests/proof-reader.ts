import type { Segment } from '../../../../machines/backup/change-log-segments.ts';
import { digestAt, type Proof } from '../../../../machines/backup/digests.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { isMissingError } from '../../../adapters/object-stores/store-error.ts';
import { isEnvironmentError } from '../../../base/errors/environment-error.ts';
import type { StoredChangeLog } from '../change-log/segments/change-log-layout.ts';
import { MergedReader } from '../change-log/segments/merged-reader.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import { proofOfSnapshot, readSegmentEnds, readVerifiedRecord } from './stored-proofs.ts';

interface LogBranch {
  readonly snapshotId: string;
  readonly chain: { readonly segments: readonly Segment[] };
}

/** Reads the proofs of the snapshots and segments that plans name, each only once. */
export class ProofReader {
  readonly #source: SegmentSource;
  readonly #logs: ReadonlyMap<string, StoredChangeLog>;
  readonly #known = new WeakMap<object, Proof | undefined>();

  constructor(source: SegmentSource, logs: ReadonlyMap<string, StoredChangeLog>) {
    this.#source = source;
    this.#logs = logs;
  }

  ofSnapshot(entry: SnapshotEntry): Proof | null {
    return entry.kind === 'e2d' ? proofOfSnapshot(entry.record, this.#source.keys) : null;
  }

  /** Returns null for a segment of an earlier release. */
  async ofSegment(range: LogBranch, segment: Segment): Promise<Proof | null> {
    if (!this.#known.has(segment)) {
      const source = this.#source;
      const { proof } = await readSegmentEnds(segment, source).catch(async (error: unknown) => {
        if (isEnvironmentError(error) && !isMissingError(error)) throw error;
        const merged = new MergedReader(source.objects, this.#logOf(range), source);
        return (await merged.endsOfCopy(segment)) ?? Promise.reject(error);
      });
      this.#known.set(segment, proof);
    }
    return this.#known.get(segment) ?? null;
  }

  /** Yields the proofs of the `verified` records that vouch for a segment. */
  async *addedFor(range: LogBranch, segment: Segment): AsyncGenerator<Proof> {
    const log = this.#logOf(range);
    for (const record of log.coverage) {
      const { kind, revision, mark } = record;
      if (kind !== 'verified' || revision < segment.last) continue;
      if (!range.chain.segments.some(({ last, after }) => last === revision && after === mark))
        continue;
      const proof =
        this.#known.get(record) ?? (await readVerifiedRecord(log, record, this.#source));
      this.#known.set(record, proof);
      yield proof;
    }
  }

  #logOf({ snapshotId }: LogBranch): StoredChangeLog {
    const log = this.#logs.get(snapshotId);
    if (log === undefined) throw new Error('The change log in the restore plan was never listed.');
    return log;
  }
}

/** Returns etcd's digest at a revision in a chain's segments, or null if none is stored. */
export async function storedDigestAt(
  log: StoredChangeLog,
  chain: LogBranch['chain'],
  revision: number,
  source: SegmentSource,
): Promise<string | null> {
  const segment = chain.segments.find(({ first, last }) => first <= revision && revision <= last);
  if (segment === undefined) return null;
  const range = { snapshotId: log.start.snapshotId, chain };
  const proofs = new ProofReader(source, new Map([[range.snapshotId, log]]));
  const footer = await proofs.ofSegment(range, segment);
  const digest = footer && digestAt(footer, revision);
  if (digest !== null) return digest;
  for await (const proof of proofs.addedFor(range, segment)) {
    const added = digestAt(proof, revision);
    if (added !== null) return added;
  }
  return null;
}
