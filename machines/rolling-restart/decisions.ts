import { etcdTrustsOthers, isSettled, quorumIsHeld } from '../member/status.ts';
import type { NodeContext } from '../node/context.ts';
import type { TurnOutcome } from '../node/effects.ts';
import { settingsOrdered } from './next-settings.ts';
import {
  allRunAsOrdered,
  nobodyRunsAsOrdered,
  orderedMark,
  settingsAreDue,
  versionChanges,
  versionGoesDown,
  versionOrdered,
  versionToFetch,
} from './progress.ts';

/** The guards of certificates, and of the turn to restart etcd for them. */

/** A change of the authority goes first, unless it waits for others or could not be followed. */
export function renewalIsDue(context: NodeContext): boolean {
  const { reading } = context.certificates;
  return reading !== null && reading.due.length > 0 && !rotationHasWork(context);
}

/**
 * Work that failed lets a renewal that is due go before it: whatever is in its way may stay there
 * until the certificates have run out.
 */
export function rotationHasWork({ certificates: { reading, fault } }: NodeContext): boolean {
  if ((reading?.rotation?.work ?? null) === null) return false;
  return fault?.work !== 'rotation' || reading?.due.length === 0;
}

/** etcd takes up other authorities, and settings that all members share, only at its start. */
export function restartIsDue(context: NodeContext): boolean {
  return isSettled(context) && (etcdTrustsOthers(context) || settingsAreDue(context));
}

/**
 * Our e2d sees no quorum, and etcd trusts other authorities than its files name: a restart may be
 * all that it needs. Files that refuse the other nodes would cut etcd off instead: it may refuse
 * e2d alone, and still have its vote.
 */
export function etcdMayBeCutOff(context: NodeContext): boolean {
  const refusesOthers = context.certificates.reading?.refusesOthers === true;
  return etcdTrustsOthers(context) && !quorumIsHeld(context) && !refusesOthers;
}

export function etcdIsNotCutOff(context: NodeContext): boolean {
  return !etcdMayBeCutOff(context);
}

export function turnIsUsed({ certificates: { turn } }: NodeContext): boolean {
  return turn?.isUsed === true;
}

export function ownTurnIsUsed({ certificates: { turn } }: NodeContext): boolean {
  return turn?.leaseId === null && turn.isUsed;
}

export function turnIsGranted(_: NodeContext, outcome: TurnOutcome): boolean {
  return outcome.kind === 'granted';
}

/** Another version of etcd is ordered, and its programs are not here yet. */
export function etcdIsToBeFetched(context: NodeContext): boolean {
  return isSettled(context) && versionToFetch(context) !== null;
}

/** The first member is about to get another version, and the store has no snapshot of before. */
export function upgradeIsUnsecured(context: NodeContext): boolean {
  const { settings, securedSettings } = context;
  if (settings.snapshots === null || !versionChanges(context)) return false;
  if (securedSettings === orderedMark(context)) return false;
  return restartIsDue(context) && nobodyRunsAsOrdered(context);
}

/** An earlier minor version is next here: etcd has to take the data there before it can start. */
export function storageIsToBeLowered(context: NodeContext): boolean {
  return isSettled(context) && settingsAreDue(context) && versionGoesDown(context);
}

export function noEarlierVersionIsOrdered(context: NodeContext): boolean {
  return !versionGoesDown(context);
}

export function turnHasNotServed(context: NodeContext): boolean {
  return !turnHasServed(context);
}

/** Another version serves here: it is watched for a while before the next member gets it. */
export function newVersionHasServed(context: NodeContext): boolean {
  return versionChanges(context) && turnHasServed(context);
}

/** All members run the very version ordered: nobody waits for the end of this turn. */
export function nobodyIsNext(context: NodeContext): boolean {
  const { version } = settingsOrdered(context.identity);
  return allRunAsOrdered(context) && versionOrdered(context) === version;
}

export function turnIsHeld({ certificates: { turn } }: NodeContext): boolean {
  return turn !== null && !turn.isUsed;
}

export function turnIsDropped({ certificates: { turn } }: NodeContext): boolean {
  return turn === null;
}

/**
 * etcd has served again since it was restarted. Earlier probes do not count: they were forgotten
 * when it ended.
 */
export function turnHasServed(context: NodeContext): boolean {
  return context.certificates.turn?.isUsed === true && quorumIsHeld(context);
}
