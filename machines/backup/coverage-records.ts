import { type ChainPoint, parseCompactTime } from './change-log-segments.ts';

/**
 * A fact about a change log that its segments cannot show. It is stored alongside them, and the
 * fact is in the object's name, so a listing is enough. Readers ignore kinds that they do not know.
 *
 * - `idle`: at `atMs` the cluster was still at this point of the change log.
 * - `users`: users or roles changed after this point, and before `atMs`.
 * - `gap`: by `atMs` etcd had compacted the revisions after this point, up to `upTo`.
 * - `unverified`: the segment that ends here, and those after it, were stored before the writer had
 *   compared etcd with the earlier ones. They may belong to another history (S35).
 * - `pending`: the same, but another history is ruled out.
 * - `verified`: the log is etcd's history up to here. Its body has the digests that segments lack.
 * - `diverged`: the segment that ends here, and those after it, do belong to another history.
 */
export type CoverageRecord = ChainPoint & { readonly atMs: number } & (
    | { readonly kind: (typeof plainKinds)[number] }
    | { readonly kind: 'gap'; readonly upTo: number }
  );

const plainKinds = ['idle', 'users', 'unverified', 'pending', 'verified', 'diverged'] as const;

const NAME = /^(\d{12,16})-([a-z]+|gap-(\d{12,16}))-([0-9a-f]{16})-(\d{8}T\d{6}\.\d{3}Z)$/;

const padded = (revision: number): string => String(revision).padStart(12, '0');

/** `000000000150-idle-<mark>-20261222T113600.250Z` sorts before the segment that starts at 151. */
export function nameOfCoverageRecord(record: CoverageRecord): string {
  const kind = record.kind === 'gap' ? `gap-${padded(record.upTo)}` : record.kind;
  const time = new Date(record.atMs).toISOString().replace(/[-:]/g, '');
  return `${padded(record.revision)}-${kind}-${record.mark}-${time}`;
}

/** Returns null for any other name. */
export function parseCoverageRecordName(name: string): CoverageRecord | null {
  const [, revision, kind, upTo, mark = '', time] = NAME.exec(name) ?? [];
  const atMs = time === undefined ? Number.NaN : parseCompactTime(time);
  if (Number.isNaN(atMs)) return null;
  const point = { revision: Number(revision), mark, atMs };
  if (upTo !== undefined) return { ...point, kind: 'gap', upTo: Number(upTo) };
  const known = plainKinds.find((plainKind) => plainKind === kind);
  return known === undefined ? null : { ...point, kind: known };
}
