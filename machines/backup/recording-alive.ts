import { isBackupOnly } from '../backup-only/decisions.ts';
import { descendsFromAny } from '../lifecycle/ancestry.ts';
import { takeoverOf } from '../lifecycle/clean-shutdown.ts';
import { rivalsOf } from '../lifecycle/rival-clusters.ts';
import { isBoundByRollback } from '../lifecycle/rollback.ts';
import { isSettled, quorumIsHeld } from '../local-member/status.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { BackupContext, BackupUpdate } from './context.ts';

/** Long enough for gossip to find a cluster that this one has to step down for (S15). */
export const aliveConfirmationMs = 10_000;

/** S33: the backup store calls for an alive record, and this cluster will keep serving. */
export function aliveRecordIsDue(context: BackupContext): boolean {
  const { probe, identity, aliveTriedAtMs } = context;
  const due = probe?.aliveRecordsDue;
  if (due === undefined || due.readAtMs === aliveTriedAtMs) return false;
  if (due.records.some(({ lineage }) => lineage !== identity.lineage)) return false;
  // S35: an alive record would cancel the record of a rollback that can still take effect.
  if (isBoundByRollback(identity)) return false;
  const isMember = isBackupOnly(context) || isSettled(context);
  return isMember && quorumIsHeld(context) && !mayStepDown(context);
}

export function aliveRecordIsNotDue(context: BackupContext): boolean {
  return !aliveRecordIsDue(context);
}

/** The other lineage may have replaced this one after a shutdown (S29) or an outage (S15). */
function mayStepDown(context: BackupContext): boolean {
  const { shutdownCheck, identity } = context;
  const isUnchecked = shutdownCheck?.kind === 'pending' || shutdownCheck?.kind === 'unreachable';
  if (isUnchecked || takeoverOf(context) !== null) return true;
  return rivalsOf(context).some((rival) => !descendsFromAny(rival, identity.withstood ?? []));
}

/** The next attempt waits for the next read of the backup store. */
export function noteAliveAttempt({ probe }: BackupContext): BackupUpdate {
  return { aliveTriedAtMs: probe?.aliveRecordsDue?.readAtMs ?? null };
}

export function aliveRequest({ probe, identity }: BackupContext): EffectInput<'recordAlive'> {
  const records = probe?.aliveRecordsDue?.records ?? [];
  const others = records.map(({ other }) => other).join(', ');
  return {
    records,
    clusterId: identity.clusterId,
    ...because('S33', `this cluster has quorum, and its backup store also has lineage ${others}`),
  };
}
