import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { BootstrapPlan, Identity } from '../../../machines/facts.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';

const text = z.string().nullable();
const count = z.number().nullable();

const receiptSchema = z.object({
  version: z.literal(1),
  /**
   * `approve` replaces no data, `goBack` is a rollback, and `rebuild` follows a quorum loss.
   * `byHand` is an offline "e2d snapshot restore".
   */
  kind: z.enum(['approve', 'goBack', 'rebuild', 'byHand']),
  /** UTC, ISO 8601. */
  writtenAt: z.string(),
  node: z.string(),
  /** A snapshot's id, or `data of <node>`. The first release wrote no lineage here. */
  source: z.object({ name: z.string(), revision: count, lineage: text.default(null) }),
  /** S35: where the restored keys matched etcd's digest. Null or absent if they are unverified. */
  verifiedRevision: count.exactOptional(),
  /** The number of keys that were restored. Null or absent if it is unknown. */
  keys: count.exactOptional(),
  before: z.object({ lineage: text, clusterId: text }),
  /** The restored cluster. Its id and revision are known once it runs. */
  after: z.object({ lineage: z.string(), clusterId: text, revision: count }),
  /** The revisions of the previous lineage that are known to be missing from the new one. */
  leftBehind: z.object({ from: z.number(), to: z.number() }).nullable(),
  /** The last known revision of the replaced lineage, from this node's database and the backup. */
  lastRevision: z.number().exactOptional(),
  /** The highest revision that this node's old data may have, with its WAL. Absent if unknown. */
  loggedRevision: z.number().exactOptional(),
  /**
   * The `loggedRevision` of the other nodes of a rollback. It is absent until a node has reported,
   * and null if that node cannot read its old data.
   */
  otherNodes: z
    .array(z.object({ node: z.string(), loggedRevision: count.exactOptional() }))
    .exactOptional(),
  /** The last revision of the replaced lineage that can be restored. Absent if it is unknown. */
  backedUpTo: z.number().exactOptional(),
  /** Set if the restored data is a copy of all keys, made for another etcd version. */
  copy: z.object({ etcdVersion: z.string(), ofRevision: z.number() }).exactOptional(),
  /**
   * The ID of the last snapshot before a rollback. `ID@latest` also has the revisions after it.
   * Null if none was taken, or if another node took it.
   */
  freshSnapshot: text,
  /** The directories on this node that hold the previous data. */
  movedAside: z.array(z.string()),
  /** What could not be restored exactly, such as the TTL of a lease. */
  warnings: z.array(z.string()).exactOptional(),
});

/** Records what a restore kept and what it discarded. Each node has one in its state dir. */
export type RestoreReceipt = Readonly<z.infer<typeof receiptSchema>>;

/** The original format of a manual restore's receipt. Parsing it keeps all of its fields. */
const legacyReceiptSchema = z.looseObject({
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
  // A manual restore's receipt has additional fields, which are kept.
  receiptSchema.loose(),
  legacyReceiptSchema.transform((legacy): RestoreReceipt => {
    const { plan, snapshot, name, begunAt, installedAt, movedTo, replacedIdentity } = legacy;
    return {
      ...legacy,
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

/** The receipt of a manual restore, which also records all of its inputs. */
export interface ManualRestoreReceipt extends RestoreReceipt {
  /** The same as `node`. Programs written for the first release read this field. */
  readonly name: string;
  readonly plan: BootstrapPlan;
  /** Where the snapshot came from: a backup store or a file. */
  readonly from: string;
  readonly snapshot: SnapshotFacts;
  readonly dataDir: string;
  readonly peerUrl: string;
  readonly etcdVersion: string;
  readonly e2dVersion: string;
  /** UTC. */
  readonly begunAt: string;
  /** UTC. Null if the data is not installed yet. "e2d run" installs it at its next start. */
  readonly installedAt: string | null;
  /** The new path of the data that was in the data dir; null when there was none. */
  readonly movedTo: string | null;
  /** The identity of this node before the restore; null when it had none. */
  readonly replacedIdentity: Identity | null;
}

/** Facts about a snapshot. A field is null if this kind of snapshot does not record it. */
export interface SnapshotFacts {
  readonly id: string;
  readonly sha256: string;
  readonly revision: number;
  /** The number of database rows. A key counts once for each of its revisions. */
  readonly rows: number;
  readonly sizeBytes: number;
  readonly takenAt: string | null;
  readonly lineage: string | null;
  readonly etcdVersion: string | null;
  readonly members: readonly string[];
}

/** Tells whether another node has yet to report the end of its old data. */
export function awaitsReports({ otherNodes = [] }: RestoreReceipt): boolean {
  return otherNodes.some(({ loggedRevision }) => loggedRevision === undefined);
}

/** Returns the path of a receipt. It is named after the new lineage, which is the plan ID. */
export function receiptPath(stateDir: string, lineage: string): string {
  return join(stateDir, 'receipts', `${lineage.replaceAll(/[^A-Za-z0-9._-]/g, '_')}.json`);
}

/**
 * Writes a receipt that only e2d's user can read, and returns its path. Replaces any earlier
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
