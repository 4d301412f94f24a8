import { chainIsRipe, recentReplacements, whyToReplace } from '../backup/change-log.ts';
import type { BackupFacts } from '../backup/context.ts';
import type {
  ProofStatus,
  PruneResult,
  SnapshotProof,
  TakenSnapshot,
} from '../backup/snapshot-facts.ts';
import { storeIsFull } from '../backup/taking-snapshots.ts';
import type { Fault } from '../facts.ts';
import type { NodeContext, Update } from './context.ts';

/** Returns an update that changes only the given facts about snapshots. */
function known({ backup }: NodeContext, news: Partial<BackupFacts>): Update {
  return { backup: { ...backup, ...news } };
}

export function takeSnapshotTaken(context: NodeContext, last: TakenSnapshot): Update {
  const { replacements: _, ...backup } = context.backup;
  const count =
    whyToReplace(context) === null ? {} : { replacements: recentReplacements(context) + 1 };
  return { backup: { ...backup, ...count, last, failures: 0, fault: null } };
}

export function takeSnapshotFault(context: NodeContext, fault: Fault): Update {
  return known(context, { fault, failures: context.backup.failures + 1 });
}

export function takePruned(context: NodeContext, thinning: PruneResult): Update {
  // A store that was full has yet to show that it takes a snapshot again.
  const news = storeIsFull(context) ? {} : { failures: 0, fault: null };
  return known(context, { thinning, thinnedAtMs: thinning.atMs, ...news });
}

/**
 * The newest snapshot is to be proven once the latest proof is older than it may become. Or sooner,
 * with all changes behind it: at its time the proof would find only the first behind the next one.
 */
export function takeProofs(context: NodeContext, status: ProofStatus): Update {
  const { latest, ageMs, newestId } = status;
  const { verifyIntervalMs: allowedMs = null, fullIntervalMs = 0 } =
    context.settings.snapshots ?? {};
  const isEarly = chainIsRipe(context) && (ageMs ?? 0) >= fullIntervalMs / 2;
  const soonerMs = isEarly ? fullIntervalMs : 0;
  // The successor of a snapshot that failed is tested without waiting for the interval.
  const isRetest = latest?.outcome === 'failed' && latest.snapshotId !== newestId;
  const isDue = allowedMs !== null && (ageMs === null || ageMs + soonerMs >= allowedMs || isRetest);
  return known(context, { proof: latest, toProve: isDue ? newestId : null, proofFault: null });
}

export function takeProof(context: NodeContext, proof: SnapshotProof): Update {
  return known(context, { proof, toProve: null, proofFault: null });
}

export function takeProofFault(context: NodeContext, proofFault: Fault): Update {
  return known(context, { proofFault });
}
