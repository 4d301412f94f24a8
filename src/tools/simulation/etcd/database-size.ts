import type { QuotaUsageReport } from '../../../../machines/status-report.ts';
import type {} from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { Command } from './commands.ts';

/** etcd's default database quota. */
export const quotaBytes = 2 * 1024 ** 3;

const emptyBytes = 20_480;
const entryBytes = 256;

/** The size of one member's database. It only shrinks after compaction and defragmentation. */
export class DatabaseSize {
  /** The size of old revisions of large values, which are not modelled individually. */
  #historyBytes = 0;
  /** The size of the free pages, which count toward the quota. */
  #freeBytes = 0;
  #entries = 0;

  get bytes(): number {
    return emptyBytes + this.#entries * entryBytes + this.#historyBytes + this.#freeBytes;
  }

  get quotaUsage(): QuotaUsageReport {
    const sizeBytes = this.bytes;
    return { sizeBytes, inUseBytes: sizeBytes - this.#freeBytes, quotaBytes };
  }

  get isFull(): boolean {
    return this.bytes >= quotaBytes;
  }

  apply(command: Command): void {
    this.#entries += 1;
    if (command.kind === 'flood') this.#historyBytes += command.bytes;
    if (command.kind === 'restored') this.#freeBytes += command.keyspace.freeBytes ?? 0;
    if (command.kind !== 'compact') return;
    this.#freeBytes += this.#historyBytes;
    this.#historyBytes = 0;
  }

  defragment(): void {
    this.#freeBytes = 0;
  }
}

/**
 * Checks whether a full database rejects a command. It still accepts deletions and membership
 * changes.
 */
export function growsDatabase(command: Command): boolean {
  if (command.kind === 'grantLease') return true;
  if (command.kind !== 'transaction') return false;
  const { success, failure = [] } = command.transaction;
  return [...success, ...failure].some(({ kind }) => kind === 'put');
}

export function noSpace(): EtcdError {
  return new EtcdError('no-space', 'etcdserver: mvcc: database space exceeded');
}
