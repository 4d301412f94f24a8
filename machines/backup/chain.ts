/** The folder of a store for the changes since full snapshots, apart from these. */
export const chainFolder = 'e2d.chain';

/** An event of etcd, with all that a restore needs to write the same and to check it. */
export type StoredEvent =
  | {
      readonly kind: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly createRevision: number;
      /** The number of writes to the key since it was created; 1 for the first. */
      readonly version: number;
      /** A decimal string; absent for a key without a lease. */
      readonly leaseId?: string;
    }
  | { readonly kind: 'delete'; readonly key: Uint8Array };

/** A lease whose id appears for the first time since the node follows etcd. */
export interface StoredLease {
  /** A decimal string. */
  readonly id: string;
  /** The time to live that was granted; null when the lease had ended before it could be asked. */
  readonly grantedSeconds: number | null;
}

/**
 * When something happened, by the wall clock of the node that stored it. It is one moment where the
 * node was told at once, and a range where it caught up.
 */
export interface SeenSpan {
  readonly fromMs: number;
  readonly toMs: number;
}

/** What etcd itself said of all its keys at a revision, to prove a restore by. */
export interface LiveHash {
  readonly revision: number;
  /** The revision up to which history was compacted then; the hash depends on it. */
  readonly compactRevision: number;
  readonly hash: number;
  readonly etcdVersion: string;
}

/** One revision of etcd: the events of one transaction, in etcd's order. */
export interface StoredRevision {
  readonly revision: number;
  readonly seen: SeenSpan;
  /** The leases that appear here first. They must be there before the events are applied. */
  readonly leases: readonly StoredLease[];
  /** Of this revision or an earlier one; absent for most. */
  readonly liveHash?: LiveHash;
  /** Never empty. */
  readonly events: readonly StoredEvent[];
}

/**
 * A point of a history: a revision, and the mark of all events up to it, which are 16 digits of a
 * running hash. Two histories that differ anywhere have different marks from there on.
 */
export interface ChainPoint {
  readonly revision: number;
  readonly mark: string;
}

/** What the name of a segment tells: the whole revisions in it, and how it joins the others. */
export interface SegmentName {
  readonly first: number;
  readonly last: number;
  /** The mark of the revision before the first. */
  readonly before: string;
  /** The mark of the last revision. */
  readonly after: string;
  /** When the last revision was seen, in whole seconds. */
  readonly seenMs: number;
}

/** A segment as the store lists it. */
export interface Segment extends SegmentName {
  readonly key: string;
  readonly storedBytes: number;
}

const NAME = /^(\d{12,16})-(\d{12,16})-([0-9a-f]{16})-([0-9a-f]{16})-(\d{8}T\d{6}Z)\.gz$/;

/** `000000000101-000000000150-<before>-<after>-20261222T113600Z.gz`; names sort by revision. */
export function nameOfSegment({ first, last, before, after, seenMs }: SegmentName): string {
  const [from, to] = [first, last].map((revision) => String(revision).padStart(12, '0'));
  const time = `${new Date(seenMs).toISOString().slice(0, 19)}Z`.replace(/[-:]/g, '');
  return `${from}-${to}-${before}-${after}-${time}.gz`;
}

/** Null when the name is none of a segment. */
export function parseSegmentName(name: string): SegmentName | null {
  const [, from = '', to = '', before = '', after = '', time = ''] = NAME.exec(name) ?? [];
  const iso = time.replace(/^(....)(..)(..T..)(..)/, '$1-$2-$3:$4:');
  const [first, last, seenMs] = [Number(from), Number(to), Date.parse(iso)];
  if (Number.isNaN(seenMs) || first < 1 || last < first) return null;
  return { first, last, before, after, seenMs };
}

/**
 * What keeps segments of a chain from being used: revisions before them are missing; they are of
 * another chain; or two histories go on from one point (`forked`), and neither can be believed.
 */
export interface ChainBreak {
  readonly kind: 'missing' | 'foreign' | 'forked';
  /** The revisions that are missing, or cannot be used. */
  readonly from: number;
  readonly to: number;
}

/** The segments that lead from a full snapshot to the newest revision that can be reached. */
export interface JoinedChain {
  /** In order; each begins where the one before ends. */
  readonly segments: readonly Segment[];
  /** The newest revision that can be reached; that of the full snapshot when there is none. */
  readonly end: ChainPoint;
  /** The newest revision that is stored, whether it can be reached or not. */
  readonly last: number;
  /** All points that segments lead to, also those that `segments` pass by. */
  readonly points: readonly ChainPoint[];
  readonly breaks: readonly ChainBreak[];
}

interface Way {
  readonly point: ChainPoint;
  /** Null at the full snapshot. */
  readonly by: { readonly segment: Segment; readonly from: Way } | null;
  readonly steps: number;
}

/**
 * Joins the segments of a chain, by their names alone, in the fewest steps. Several nodes may have
 * stored the same revisions, cut in other places: that is no flaw. Where two histories go on from
 * one point, neither is believed: the chain ends there.
 */
export function joinChain(start: ChainPoint, listed: readonly Segment[]): JoinedChain {
  const sorted = [...listed].sort((a, b) => a.first - b.first || a.last - b.last);
  const ways = waysFrom(start, sorted);
  const { end, fork } = commonEnd([...ways.values()]);
  const loose = sorted.filter(({ first, before }) => !ways.has(nameOf(first - 1, before)));
  return {
    segments: segmentsOf(end),
    end: end.point,
    last: sorted.reduce((latest, { last }) => Math.max(latest, last), start.revision),
    points: [...ways.values()].map(({ point }) => point),
    breaks: [...(fork === null ? [] : [fork]), ...breaksOf(loose, end.point.revision)],
  };
}

function nameOf(revision: number, mark: string): string {
  return `${revision}-${mark}`;
}

/** The shortest way to each point. All ways to a point are known before one leads on from it. */
function waysFrom(start: ChainPoint, sorted: readonly Segment[]): Map<string, Way> {
  const ways = new Map<string, Way>();
  ways.set(nameOf(start.revision, start.mark), { point: start, by: null, steps: 0 });
  for (const segment of sorted) {
    const from = ways.get(nameOf(segment.first - 1, segment.before));
    if (from === undefined) continue;
    const point = { revision: segment.last, mark: segment.after };
    const name = nameOf(point.revision, point.mark);
    const steps = from.steps + 1;
    if (steps < (ways.get(name)?.steps ?? Number.POSITIVE_INFINITY)) {
      ways.set(name, { point, by: { segment, from }, steps });
    }
  }
  return ways;
}

/** The furthest point; where two points of one revision differ, the last that both came through. */
function commonEnd(ways: readonly Way[]): { readonly end: Way; readonly fork: ChainBreak | null } {
  const furthest = [...ways].sort((a, b) => a.point.revision - b.point.revision);
  let [before] = furthest as [Way];
  for (const way of furthest) {
    if (way !== before && way.point.revision === before.point.revision) {
      const passed = new Set(pointsOf(before));
      const end = pointsOf(way).find((one) => passed.has(one)) ?? before;
      const [from, to] = [end.point.revision + 1, way.point.revision];
      return { end, fork: { kind: 'forked', from, to } };
    }
    before = way;
  }
  return { end: before, fork: null };
}

/** The ways to all points that this one comes through, the last first. */
function pointsOf(way: Way): readonly Way[] {
  const passed: Way[] = [];
  for (let at: Way | null = way; at !== null; at = at.by?.from ?? null) passed.push(at);
  return passed;
}

function segmentsOf(way: Way): readonly Segment[] {
  return pointsOf(way)
    .flatMap(({ by }) => by?.segment ?? [])
    .reverse();
}

/** All segments behind a gap miss the same revisions: the first of them tells. */
function breaksOf(loose: readonly Segment[], end: number): readonly ChainBreak[] {
  const behind = loose.find(({ first }) => first > end + 1);
  const foreign = loose.filter(({ first }) => first <= end + 1);
  const missing = behind && { kind: 'missing' as const, from: end + 1, to: behind.first - 1 };
  return [
    ...foreign.map(({ first, last }) => ({ kind: 'foreign' as const, from: first, to: last })),
    ...(missing === undefined ? [] : [missing]),
  ];
}
