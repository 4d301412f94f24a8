import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { compareVersions } from '../../../adapters/etcd/binaries/etcd-version.ts';
import { MessageWriter } from '../../../adapters/etcd/data-dir/protobuf.ts';
import { writeTransaction } from '../offline/change-transaction.ts';
import type { Replay } from '../offline/replay.ts';

const [transactionField, requestHeaderBytes] = [6, 22];

/**
 * Decides where a batch ends, and so where the history is compacted.
 *
 * S4: nodes of different releases must agree on that. Without a revision bump, etcd raises its CORRUPT
 * alarm if a follower is compacted further than the leader. A change therefore counts as the Raft
 * request that 0.5.0 makes of it.
 */
export class BatchLimit {
  readonly #out = new MessageWriter();
  /** 0.5.0 applies a larger request on its own. */
  readonly #largeRequestBytes: number;
  #bytesLeft: number;
  #isEmpty = true;

  constructor({ batchBytes, etcdVersion }: Pick<Replay, 'batchBytes' | 'etcdVersion'>) {
    const isOld = etcdVersion !== undefined && compareVersions(etcdVersion, '3.5.5') < 0;
    this.#largeRequestBytes = isOld ? 10_000_000 : Infinity;
    this.#bytesLeft = batchBytes;
  }

  /** Counts a change, unless it starts the next batch. */
  admits(events: readonly StoredEvent[]): boolean {
    const out = this.#out;
    const start = out.begin(transactionField);
    writeTransaction(out, events, { forApi: false }).end(start);
    const bytes = out.take().length + requestHeaderBytes;
    const isLarge = bytes > this.#largeRequestBytes;
    if (!this.#isEmpty && (isLarge || this.#bytesLeft <= 0)) return false;
    this.#bytesLeft = isLarge ? 0 : this.#bytesLeft - bytes;
    this.#isEmpty = false;
    return true;
  }
}
