import type { Member, MemberStatus } from '../../../../machines/facts.ts';
import type { QuotaUsageReport } from '../../../../machines/status-report.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';

/** The etcd member to take a snapshot from. */
export interface SnapshotSource extends StreamSource {
  status(bounds: Bounds): Promise<SourceStatus>;
  members(bounds: Bounds): Promise<readonly Member[]>;
}

/** A database, and the probes that show whether reading it harms etcd. */
export interface StreamSource {
  /** Streams the member's database. It contains everything that an earlier `status` reported. */
  stream(bounds: Bounds): Promise<SourceStream>;
  /** Checks whether reads from the member time out. Never rejects. */
  isSilent(bounds: Bounds): Promise<boolean>;
  /** Checks whether an unresponsive member is busy, but not defragmenting. Never rejects. */
  isOnlyBusy?(bounds: Bounds): Promise<boolean>;
  /** False if unknown. Never rejects. */
  isDefragmenting?(bounds: Bounds): Promise<boolean>;
  /** Null if unknown. Never rejects. Absent for a file, which no etcd is using. */
  quotaUsage?(bounds: Bounds): Promise<QuotaUsageReport | null>;
  /** Checks for the NOSPACE alarm. False if unknown. Never rejects. */
  isFull?(bounds: Bounds): Promise<boolean>;
}

export type SourceStatus = Pick<
  MemberStatus,
  'revision' | 'raftTerm' | 'raftAppliedIndex' | 'version'
> &
  Partial<Pick<MemberStatus, 'clusterId'>>;

export interface SourceStream {
  readonly totalBytes: number;
  /** Throws if the stream is truncated. Ends when the signal passed to `stream` aborts. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface SaveProgress {
  /** `streaming` the database, or `checking` the stored data. */
  readonly phase: 'streaming' | 'checking';
  readonly doneBytes: number;
  /** Null if unknown. */
  readonly totalBytes: number | null;
}

export type OnProgress = (progress: SaveProgress) => void;

/** Passes `chunks` on, and calls `onBytes` with the number of bytes so far. */
export async function* withProgress(
  chunks: AsyncIterable<Uint8Array>,
  onBytes: (doneBytes: number) => void,
): AsyncGenerator<Uint8Array> {
  let doneBytes = 0;
  for await (const chunk of chunks) {
    yield chunk;
    doneBytes += chunk.length;
    onBytes(doneBytes);
  }
}
