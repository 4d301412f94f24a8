import { hash } from 'node:crypto';
import type { StoredEvent } from '../../machines/backup/change-log-segments.ts';

export interface Written {
  readonly revision: number;
  readonly event: StoredEvent;
}

/** Computes the digest at a revision from its definition, without any of e2d's code. */
export function expectedDigest(history: readonly Written[], at = Infinity): string {
  const past = history.filter(({ revision }) => revision <= at);
  const latest = new Map(past.map((one) => [Buffer.from(one.event.key).toString('hex'), one]));
  let sum = 0n;
  for (const { revision, event } of latest.values()) {
    if (event.kind === 'delete') continue;
    const { key, value, createRevision, version, leaseId = 0 } = event;
    const numbers = [createRevision, revision, version, leaseId, key.length];
    const bytes = Buffer.concat([...numbers.map((one) => bigEndian(BigInt(one), 8)), key, value]);
    sum += BigInt(`0x${hash('sha256', bytes, 'buffer').reverse().toString('hex')}`);
  }
  return bigEndian(sum, 12).reverse().toString('base64');
}

function bigEndian(value: bigint, bytes: number): Buffer {
  const digits = BigInt.asUintN(8 * bytes, value).toString(16);
  return Buffer.from(digits.padStart(2 * bytes, '0'), 'hex');
}
