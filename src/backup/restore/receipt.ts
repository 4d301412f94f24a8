import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { BootstrapPlan, Identity } from '../../../machines/facts.ts';
import { writeFileAtomically } from '../../etcd/data-dir/atomic-file.ts';

const text = z.string().nullable();
const count = z.number().nullable();

const receiptSchema = z.object({
  version: z.literal(1),
  /** An operator's order, or `byHand`: by "e2d snapshot restore", while nothing ran. */
  kind: z.enum(['approve', 'goBack', 'rebuild', 'byHand']),
  /** UTC, ISO 8601. */
  writtenAt: z.string(),
  node: z.string(),
  /** A snapshot's id, or `data of <node>`. The first release wrote no lineage here. */
  source: z.object({ name: z.string(), revision: count, lineage: text.default(null) }),
  before: z.object({ lineage: text, clusterId: text }),
  /** The restored cluster. Its id and revision are known once it runs. */
  after: z.object({ lineage: z.string(), clusterId: text, revision: count }),
  /** Revisions of the former lineage that are known not to be in the new one. */
  leftBehind: z.object({ from: z.number(), to: z.number() }).nullable(),
  /** What was restored is a copy of all keys, for another version of etcd. */
  copy: z.object({ etcdVersion: z.string(), ofRevision: z.number() }).exactOptional(),
  /**
   * The id of the snapshot that holds what was left behind; null when none was taken, or another
   * node took it.
   */
  freshSnapshot: text,
  /** Folders of this node with the data from before. */
  movedAside: z.array(z.string()),
  /** What could not be restored exactly, such as the TTL of a lease. */
  warnings: z.array(z.string()).exactOptional(),
});

/**
 * The receipt of a restore: what it kept and what it left behind. Each node has one in its state
 * dir.
 */
export type RestoreReceipt = Readonly<z.infer<typeof receiptSchema>>;

/** A receipt of a restore by hand as e2d wrote it at first: all that it says is said here again. */
const firstSchema = z.looseObject({
  version: z.literal(1),
  plan: z.looseObject({ id: z.string() }),
  snapshot: z.looseObject({ id: z.string(), revision: z.number(), lineage: text }),
  name: z.string(),
  begunAt: z.string(),
  installedAt: text,
  movedTo: text,
  replacedIdentity: z.looseObject({ lineage: text, clusterId: text }).nullable(),
});

const anyReceiptSchema = z.union([
  // One of a restore by hand has more in it, which stays.
  receiptSchema.loose(),
  firstSchema.transform((first): RestoreReceipt => {
    const { plan, snapshot, name, begunAt, installedAt, movedTo, replacedIdentity } = first;
    return {
      ...first,
      kind: 'byHand',
      writtenAt: installedAt ?? begunAt,
      node: name,
      source: { name: snapshot.id, revision: snapshot.revision, lineage: snapshot.lineage },
      before: {
        lineage: replacedIdentity?.lineage ?? null,
        clusterId: replacedIdentity?.clusterId ?? null,
      },
      after: { lineage: plan.id, clusterId: null, revision: null },
      leftBehind: null,
      freshSnapshot: null,
      movedAside: movedTo === null ? [] : [movedTo],
    };
  }),
]);

/** The receipt of a restore by hand, with all that it was made of. */
export interface HandRestoreReceipt extends RestoreReceipt {
  /** The same as `node`. Programs written for the first release read this field. */
  readonly name: string;
  readonly plan: BootstrapPlan;
  /** The source of the snapshot: a store, or a file. */
  readonly from: string;
  readonly snapshot: SnapshotFacts;
  readonly dataDir: string;
  readonly peerUrl: string;
  readonly etcdVersion: string;
  readonly e2dVersion: string;
  /** UTC. */
  readonly begunAt: string;
  /** UTC. Null when the data was not installed: "e2d run" does that at its next start. */
  readonly installedAt: string | null;
  /** The new path of the data that was in the data dir; null when there was none. */
  readonly movedTo: string | null;
  /** The identity of this node before the restore; null when it had none. */
  readonly replacedIdentity: Identity | null;
}

/** Facts about a snapshot; null for those that are not known of such a snapshot. */
export interface SnapshotFacts {
  readonly id: string;
  readonly sha256: string;
  readonly revision: number;
  /** Rows of the database: a key counts once for each revision of it. */
  readonly rows: number;
  readonly sizeBytes: number;
  readonly takenAt: string | null;
  readonly lineage: string | null;
  readonly etcdVersion: string | null;
  readonly members: readonly string[];
}

/** Returns the path of a receipt, by the new lineage, which is the id of the plan. */
export function receiptPath(stateDir: string, lineage: string): string {
  return join(stateDir, 'receipts', `${lineage.replaceAll(/[^A-Za-z0-9._-]/g, '_')}.json`);
}

/**
 * Writes a receipt that only the user that e2d runs as can read, and returns its path. Replaces the
 * receipt of the same restore.
 */
export async function writeReceipt(stateDir: string, receipt: RestoreReceipt): Promise<string> {
  const path = receiptPath(stateDir, receipt.after.lineage);
  await mkdir(join(stateDir, 'receipts'), { recursive: true, mode: 0o700 });
  await writeFileAtomically(path, `${JSON.stringify(receipt, null, 2)}\n`);
  return path;
}

/** Reads the receipt of a lineage; null when this node has none that can be read. */
export async function readReceipt(
  stateDir: string,
  lineage: string,
): Promise<RestoreReceipt | null> {
  try {
    const written = await readFile(receiptPath(stateDir, lineage), 'utf8');
    return anyReceiptSchema.parse(JSON.parse(written));
  } catch {
    return null;
  }
}
