import type { CertificateReading } from '../certificates/facts.ts';
import { orderedMark } from '../rolling-restart/progress.ts';
import type { CertificateFacts, CertificateFault, NodeContext, Update } from './context.ts';
import type { TurnOutcome } from './effects.ts';

/** Returns an update that changes only the given facts about certificates. */
function known({ certificates }: NodeContext, news: Partial<CertificateFacts>): Update {
  return { certificates: { ...certificates, ...news } };
}

export function takeCertificates(context: NodeContext, reading: CertificateReading): Update {
  return known(context, { reading });
}

/** Marks this node's work on the rotation as done; the next reading says what remains. */
export function noteRotated(context: NodeContext): Update {
  const { reading } = context.certificates;
  const rotation = reading?.rotation ? { work: null } : null;
  return known(context, { reading: reading && { ...reading, rotation }, fault: null });
}

export function noteRenewed(context: NodeContext): Update {
  const { reading } = context.certificates;
  return known(context, { reading: reading && { ...reading, due: [] }, fault: null });
}

export function takeTurn(context: NodeContext, outcome: TurnOutcome): Update {
  if (outcome.kind !== 'granted') {
    const vainTurns = context.certificates.vainTurns + 1;
    return {
      ...known(context, { turn: null, lastTurn: outcome, vainTurns }),
      ...(outcome.kind === 'blocked' && {
        refusedSettings: outcome.mark,
        settingsBlocker: { mark: outcome.mark, cause: outcome.cause },
      }),
    };
  }
  const { leaseId, untilMs } = outcome;
  const turn = { leaseId, untilMs, isUsed: false };
  return known(context, { turn, lastTurn: outcome, vainTurns: 0 });
}

/**
 * Takes a turn that nobody has to grant: nobody misses this member, so that it and the others need
 * not wait for one another.
 */
export function takeOwnTurn(context: NodeContext): Update {
  return known(context, { turn: { leaseId: null, untilMs: null, isUsed: false } });
}

export function forgetTurn(context: NodeContext): Update {
  return known(context, { turn: null });
}

export function useTurn(context: NodeContext): Update {
  const { certificates, data } = context;
  const turn = certificates.turn && { ...certificates.turn, isUsed: true };
  return {
    ...known(context, { turn }),
    probe: null,
    // Nobody looks at the disk before this start, perhaps for the first time in weeks.
    ...(data.kind === 'readable' ? { data: { ...data, hasGrown: true } } : {}),
  };
}

/** Forgets the authorities that an ended etcd trusted: they say nothing of the next one. */
export function forgetTrust(context: NodeContext): Update {
  const { reading } = context.certificates;
  return known(context, { reading: reading && { ...reading, inEtcd: null } });
}

/** What kept this node from an earlier order says nothing of the next one. */
export function forgetOrderFault(context: NodeContext): Update {
  const { fault } = context.certificates;
  const isOver = fault?.work === 'order';
  return {
    ...known(context, { fault: isOver ? null : fault, vainTurns: 0 }),
    refusedSettings: null,
    // A repeated upgrade needs a new snapshot, because the last one lacks the writes since.
    securedSettings: null,
    ...(context.settingsBlocker && { settingsBlocker: null }),
    // The binary may have been the cause, so it is checked again before the next attempt.
    ...(context.fallback && { fallback: null, fetchedEtcd: null }),
  };
}

/** Another version may have been ordered meanwhile. */
export function noteEtcdFetched(context: NodeContext, version: string): Update {
  return { ...known(context, { fault: null }), fetchedEtcd: version };
}

export function noteUpgradeSecured(context: NodeContext): Update {
  return { securedSettings: orderedMark(context) };
}

export function noteStorageLowered(context: NodeContext): Update {
  return { loweredSettings: orderedMark(context) };
}

export function takeCertificateFault(context: NodeContext, fault: CertificateFault): Update {
  const { vainTurns } = context.certificates;
  return known(context, { fault, turn: null, vainTurns: vainTurns + 1 });
}
