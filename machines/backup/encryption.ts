import { lineagesIn } from './graph/graph.ts';
import { succeeds } from './graph/succession.ts';
import type { SnapshotEntry, UnknownSnapshot } from './snapshot-entry.ts';
import { type E2dEntry, isScheduled, takenAtMs } from './snapshot-order.ts';
import { mayBeNewer } from './stored-lineage.ts';

/** What a listing shows about the encryption of a backup store's newest backups. */
export interface NewestBackups {
  /** An encrypted snapshot among the newest backups, or null if none is known to be encrypted. */
  readonly encrypted: E2dEntry | null;
  /** The backups without a readable record. Only their data shows whether they are encrypted. */
  readonly undecided: readonly (SnapshotEntry | UnknownSnapshot)[];
}

/**
 * S34: finds the backups that decide whether `lineage` may write unencrypted data. These are the
 * newest snapshots of that lineage and of every lineage that has no successor. Retention always
 * keeps them. History and descent order them, so that a wrong clock hides none.
 */
export function newestBackups(
  listing: {
    readonly entries: readonly SnapshotEntry[];
    readonly unknown: readonly UnknownSnapshot[];
  },
  lineage: string,
): NewestBackups {
  const heads = lineagesIn(listing.entries).flatMap(({ snapshots }) => headOf(snapshots));
  const own = heads.find(({ record }) => record.lineage === lineage);
  const last = heads.filter((head) => !heads.some((other) => succeeds(other, head)));
  // Unrelated lineages can only be ordered by time. A lineage without a snapshot has no time to
  // compare, so all of them count as later.
  const isLater = (head: E2dEntry) =>
    own === undefined || takenAtMs(head) > takenAtMs(own) || descendsFrom(head, own, heads);
  const newest = [...(own === undefined ? [] : [own]), ...last.filter(isLater)];
  const unreadable = listing.unknown.filter(
    (snapshot) => snapshot.isOwn && (own === undefined || mayBeNewer(snapshot, own)),
  );
  const ofOriginalE2d = listing.entries.filter(({ kind }) => kind === 'single');
  return {
    encrypted: newest.find(({ record }) => record.encryptionKeyId !== null) ?? null,
    undecided: [...unreadable, ...(heads.length === 0 ? ofOriginalE2d : [])],
  };
}

function headOf(newestFirst: readonly E2dEntry[]): readonly E2dEntry[] {
  const [first] = newestFirst;
  if (first === undefined) return [];
  const logBase = newestFirst.find(isScheduled);
  if (first.record.encryptionKeyId === null && logBase?.record.encryptionKeyId) return [logBase];
  return [newestFirst.find(({ record }) => record.encryptsAfter === first.id) ?? first];
}

function descendsFrom(head: E2dEntry, ancestor: E2dEntry, heads: readonly E2dEntry[]): boolean {
  const line = new Set([ancestor]);
  for (const known of line) for (const other of heads) if (succeeds(other, known)) line.add(other);
  return line.has(head);
}

/**
 * Tells whether a snapshot's record says that it is encrypted. Anyone who can write to the backup
 * store can forge a record, so readers also check the data.
 */
export function isListedAsEncrypted(entry: SnapshotEntry | undefined): entry is EncryptedEntry {
  return entry?.kind === 'e2d' && entry.record.encryptionKeyId !== null;
}

export type EncryptedEntry = E2dEntry & { readonly record: { readonly encryptionKeyId: string } };

/** S34: says why an unencrypted backup is not trusted, without a final period. */
export function distrustOf(subject: string): string {
  return `${subject} is not encrypted, so anyone who can write to the backup store could have forged it`;
}
