import { randomFillSync } from 'node:crypto';
import { join } from 'node:path';
import { snapshotWith } from '../digest-database.ts';

/** e2d's default. */
export const quotaFlag = `--quota-backend-bytes=${8 * 2 ** 30}`;
const keysPerRequest = 500;

/** Two values fill a page of the database. */
export const keyCountOf = (megabytes: number) => Math.round((megabytes * 1e6) / 2_048);

export const keyAt = (index: number) => `/registry/pods/team-${index % 47}/pod-${index}`;

/** The size of a small Pod. It compresses to about a quarter. */
export function newValue(): Buffer {
  return randomFillSync(Buffer.alloc(1_800, '"f:metadata":{"f:labels":{}},'), 0, 400);
}

/** Returns a snapshot of about this size. It is created unless the directory has it. */
export function filledSnapshot(directory: string, megabytes: number): Promise<string> {
  return snapshotWith(join(directory, `${megabytes}-mb.db`), {
    keys: keyCountOf(megabytes),
    perRequest: keysPerRequest,
    // A low snapshot count lets etcd delete old WAL files.
    flags: [quotaFlag, '--snapshot-count=200'],
    pairAt: (index) => ({ key: Buffer.from(keyAt(index)), value: newValue() }),
  });
}
