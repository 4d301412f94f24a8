import { outcomeTold } from '../../../machines/backup/defects.ts';
import type { ProofStatus, SnapshotProof } from '../../../machines/backup/snapshot-facts.ts';
import type { E2dEntry } from '../../../machines/backup/snapshot-order.ts';
import type { ProofRecord } from '../../../machines/backup/snapshot-record.ts';

/**
 * Returns the latest proof of a lineage, by its snapshots, the newest first. The latest proof is
 * that of the newest snapshot that has one, whatever its date: the clocks that dated the proofs may
 * have been wrong.
 */
export function proofStatus(own: readonly E2dEntry[], now: Date): ProofStatus {
  const newestId = own[0]?.id ?? null;
  const proven = own.find(({ proof }) => proof !== null);
  if (!proven?.proof) return { latest: null, ageMs: null, newestId };
  const { provenAt } = proven.proof;
  return {
    latest: proofTold(proven.id, proven.proof),
    // One of the future is as doubtful as one that is as old: it puts off no other proof.
    ageMs: Math.abs(now.getTime() - Date.parse(provenAt)),
    newestId,
  };
}

/** Returns a proof as it is told, of the snapshot and the changes after it together. */
export function proofTold(snapshotId: string, proof: ProofRecord): SnapshotProof {
  const { provenAt, rtoMs, withoutChanges } = proof;
  const before = withoutChanges === undefined ? '' : `${withoutChanges} The snapshot alone: `;
  const sentence = `${before}${proof.sentence}`;
  return { snapshotId, outcome: outcomeTold(proof), sentence, provenAt, rtoMs };
}

/** Returns the warning that the latest proof failed; null while there is none that did. */
export function failedProof(
  latest: Pick<SnapshotProof, 'snapshotId' | 'outcome' | 'sentence'> | null,
): string | null {
  return latest?.outcome === 'failed'
    ? `snapshot ${latest.snapshotId} could not be proven: ${latest.sentence}`
    : null;
}
