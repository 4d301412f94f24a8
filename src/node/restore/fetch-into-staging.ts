import { join } from 'node:path';
import type { RestoreOrder } from '../../../machines/facts.ts';
import { leftAt } from '../../../machines/snapshots/moment.ts';
import type { SnapshotEntry } from '../../../machines/snapshots/snapshot-entry.ts';
import { parseMomentName } from '../../../machines/snapshots/snapshot-id.ts';
import {
  type E2dEntry,
  histories,
  latestHistory,
} from '../../../machines/snapshots/snapshot-order.ts';
import type { Listing } from '../../snapshots/catalogue/read-catalogue.ts';
import { listChain } from '../../snapshots/chain/stored-chain.ts';
import { fetchSnapshot } from '../snapshots/fetch-snapshot.ts';
import type { OpenSnapshots, StoreView } from '../snapshots/open-snapshots.ts';
import type { Seeker } from '../snapshots/read-store.ts';
import { unreachable, type Way } from '../snapshots/ways-to-moment.ts';
import { fetchAlong } from './fetch-moment.ts';
import type { RestoreStaging } from './staging.ts';

export interface FetchingParts {
  readonly staging: RestoreStaging;
  readonly snapshots: OpenSnapshots;
  readonly signal: AbortSignal;
}

/**
 * What is wanted of a snapshot: itself alone, with the changes after it up to a revision, or with
 * all of them.
 */
export type Target = 'snapshot' | number | AllChanges;

interface AllChanges {
  /** The revision at which the lineage was left; null when it was not. */
  readonly atMost: number | null;
  /** The last change that this node has seen in the store; 0 for none. */
  readonly seen: number;
}

interface Known {
  readonly listing: Pick<Listing, 'entries'>;
  readonly seeker: Seeker;
}

/** Decides how far to go from a snapshot: an operator says it, or else nothing is left behind. */
export function targetOf(entry: SnapshotEntry, order: RestoreOrder | null, known: Known): Target {
  const named = order?.snapshotId ?? null;
  if (named !== null) return parseMomentName(named).revision ?? 'snapshot';
  if (entry.kind !== 'e2d') return 'snapshot';
  return { atMost: leftBy(entry, known), seen: seenBehind(entry, known) };
}

/** Returns the revision at which the lineage of a snapshot was left: see `leftAt`. */
export function leftBy(entry: E2dEntry, { listing, seeker }: Known): number | null {
  const { id, lineage, revision } = seeker.lastSeen ?? {};
  const isKnown = id !== undefined && lineage !== undefined && revision !== undefined;
  const restored = isKnown ? { id, lineage, revision } : null;
  return leftAt(entry, { entries: listing.entries, restored });
}

function seenBehind({ record }: E2dEntry, { listing, seeker: { lastSeen } }: Known): number {
  if (lastSeen?.lineage !== record.lineage) return 0;
  const latest = latestHistory(histories(listing.entries).get(record.lineage) ?? []);
  const ids = latest.map(({ id }) => id);
  // What was seen before a roll-back was given up.
  return ids.includes(lastSeen.id) && ids.includes(record.id) ? (lastSeen.revision ?? 0) : 0;
}

/**
 * Fetches a snapshot, and makes what is wanted of it, in the staging folder. Returns the hash by
 * which that is known there.
 */
export async function fetchInto(
  { staging, snapshots, signal }: FetchingParts,
  entry: SnapshotEntry,
  target: Target,
): Promise<string> {
  const way = await wayFrom(entry, target, { snapshots, signal });
  const to = join(staging.folder, 'fetched');
  const request = { to, isScratch: true, signal };
  if (way === null) {
    const known = entry.kind === 'e2d' ? entry.record.content.sha256 : null;
    if (known !== null && (await staging.hasContent(known))) return known;
    await staging.requireRoomFor(entry);
    const { contentSha256 } = await fetchSnapshot(entry, snapshots, request);
    await staging.keep(to, contentSha256);
    return contentSha256;
  }
  const name = `${entry.id} up to ${way.to}`;
  const made = await staging.contentMadeOf(name);
  if (made !== null) return made;
  await staging.requireRoomFor(entry, { withChanges: true });
  const binaries = await staging.binaries(signal);
  const parts = { ...request, snapshots, binaries, workDir: staging.folder };
  const { sha256, revision } = await fetchAlong(way, parts);
  if (typeof target === 'number' && revision !== target) {
    throw unreachable({ kind: 'revision', revision: target }, undefined);
  }
  await staging.keep(to, sha256, name);
  return sha256;
}

/**
 * Finds the changes that are wanted with a snapshot; null when it is wanted alone, or has none. S1:
 * where changes are missing that come before others, or that this node has seen there, the store
 * may still be being copied: only an operator says how far to go then.
 */
export async function wayFrom(
  entry: SnapshotEntry,
  target: Target,
  { snapshots, signal }: { readonly snapshots: StoreView; readonly signal: AbortSignal },
): Promise<Way | null> {
  if (entry.kind !== 'e2d' || target === 'snapshot') return null;
  const { keys, catalogue } = snapshots;
  const chain = await listChain(catalogue.store.objects, entry.record, { keys, signal });
  const { end, breaks } = chain;
  const way = { entry, chain, to: end.revision };
  if (typeof target === 'number') {
    if (end.revision < target) throw unreachable({ kind: 'revision', revision: target }, way);
    return { ...way, to: target };
  }
  const to = Math.min(end.revision, target.atMost ?? end.revision);
  if (to === end.revision && breaks.length > 0) throw unreachable({ kind: 'latest' }, way);
  if (to === end.revision && end.revision < target.seen) {
    throw unreachable({ kind: 'revision', revision: target.seen }, way);
  }
  return to > entry.record.revision ? { ...way, to } : null;
}
