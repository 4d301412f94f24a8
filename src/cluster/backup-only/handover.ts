import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { externalLineages } from '../../../machines/backup/graph/graph.ts';
import type { LineageEvidence } from '../../../machines/backup-only/continuity.ts';
import { hasConditionalWrites } from '../../adapters/object-stores/conditional-writes.ts';
import type { Bounds } from '../../adapters/object-stores/object-store.ts';
import { jsonBody } from '../../adapters/object-stores/source.ts';
import { isAlreadyExistsError } from '../../adapters/object-stores/store-error.ts';
import { ObjectReader } from '../backup/listing/object-reader.ts';
import type { StoreView } from '../backup/open-snapshots.ts';

// S26: two writers never share a lineage. Without a resume point, a process continues one only if
// its last writer has stopped and handed it over, and only one process can claim that handover.
// Both are objects in the directory of the lineage's newest snapshot, so any machine finds them.

const count = z.int().nonnegative();

export const evidenceSchema = z.object({
  lineage: z.string().min(1),
  clusterId: z.string().min(1),
  position: z.object({ revision: count, raftTerm: count, raftIndex: count }),
}) satisfies z.ZodType<LineageEvidence>;

/** Release 0.4.0 requires the field `checkpoint`. */
export function storedEvidence(evidence: LineageEvidence) {
  return { ...evidence, checkpoint: null };
}

const handoverName = /\/e2d\.handover-([0-9a-f]{16})\.json$/;

interface NoHandover {
  readonly kind: 'none';
  readonly reason: string;
}

export interface Handover {
  readonly kind: 'found';
  readonly evidence: LineageEvidence;
  /** Resolves to false if another process has claimed it, or might do so unnoticed. */
  readonly claim: () => Promise<boolean>;
}

/** The caller must not write to the lineage afterwards. Returns false if it has no snapshot. */
export async function handOver(
  { catalogue }: StoreView,
  evidence: LineageEvidence,
  bounds: Bounds,
): Promise<boolean> {
  const { entries } = await catalogue.list(bounds);
  const own = externalLineages(entries).find(({ name }) => name === evidence.lineage);
  if (own === undefined) return false;
  const key = `${own.newest.id}/e2d.handover-${randomBytes(8).toString('hex')}.json`;
  await catalogue.store.objects.create(key, jsonBody(storedEvidence(evidence)), bounds);
  return true;
}

/**
 * Returns the unclaimed handover of the lineage that started last, or why there is none. `crashed`
 * is the resume point of a process that has ended without one, which needs no claim.
 */
export async function findHandover(
  { catalogue }: StoreView,
  bounds: Bounds,
  crashed: LineageEvidence | null,
): Promise<Handover | NoHandover> {
  const { objects } = catalogue.store;
  const [last] = externalLineages((await catalogue.list(bounds)).entries);
  if (last === undefined) return { kind: 'none', reason: 'the backup store has no earlier one' };
  if (crashed?.lineage === last.name) {
    return { kind: 'found', evidence: crashed, claim: async () => true };
  }
  const found = await objects.list(`${last.newest.id}/`, bounds);
  const claimKeyOf = (key: string) => key.replace(handoverName, '/e2d.claim-$1.json');
  const unclaimed = found.find(
    ({ key }) => handoverName.test(key) && !found.some((object) => object.key === claimKeyOf(key)),
  );
  const read =
    unclaimed && (await new ObjectReader(objects, evidenceSchema).read(unclaimed, bounds));
  if (unclaimed === undefined || !read?.ok || read.value.lineage !== last.name) {
    const reason = `lineage ${last.name} was not handed over: its e2d did not stop cleanly, still runs, or is on a machine that was reverted`;
    return { kind: 'none', reason };
  }
  const claim = async () => {
    if (!(await hasConditionalWrites(objects, bounds))) return false;
    // The content is random, because `create` treats an identical object as a successful retry.
    const body = jsonBody({ claimant: randomBytes(8).toString('hex') });
    try {
      await objects.create(claimKeyOf(unclaimed.key), body, bounds);
      return true;
    } catch (error) {
      if (isAlreadyExistsError(error)) return false;
      throw error;
    }
  };
  return { kind: 'found', evidence: read.value, claim };
}
