import type { Fault } from '../facts.ts';
import type { Refusal } from '../rules.ts';
import type { RoomReport } from '../status-report.ts';
import { type Defragmented, hasGained, type MemberDatabase } from './defragmentation.ts';

/** The live data below one prefix of keys. */
export interface PrefixUse {
  readonly prefix: string;
  readonly bytes: number;
  readonly keys: number;
}

/** The reason why work on the databases has not begun, or does not go on. */
export type Obstacle =
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  /** Another node changes or restarts a member, or is at this very work. */
  | { readonly kind: 'busy'; readonly holder: string }
  /** `wasUnderWay` is set if etcd failed during the defragmentation itself. */
  | { readonly kind: 'failed'; readonly fault: Fault; readonly wasUnderWay?: true };

/** The outcome of an attempt to make a full database take writes again. */
export type SpaceOutcome =
  | {
      readonly kind: 'made';
      /** The length of the history that is left to watchers; null: all of it. */
      readonly keptRevisions: number | null;
      /** The fullest member's database then. Absent in event logs of earlier versions. */
      readonly room?: RoomReport;
    }
  /** Live data fills the database: there is no history left to forget. */
  | {
      readonly kind: 'full';
      readonly inUseBytes: number;
      readonly quotaBytes: number;
      /** Where it is, the largest first. Absent where it was not found out. */
      readonly prefixes?: readonly PrefixUse[];
    }
  | Obstacle;

/** The outcome of a defragmentation of one member after the other. */
export interface DefragmentationOutcome {
  /** Those that are done, in order. */
  readonly members: readonly Defragmented[];
  /** What kept it from the others; absent where nothing did. */
  readonly obstacle?: Obstacle | TooLong;
}

/** The member would serve nobody for longer than is allowed: a person has to choose the time. */
export interface TooLong {
  readonly kind: 'tooLong';
  readonly database: MemberDatabase;
}

const transientCodes = ['deadline', 'unavailable', 'no-leader', 'not-leader'];

/**
 * Tells whether a defragmentation ended for a reason that may be gone in a few minutes. A failure
 * of the defragmentation itself does not count, because each retry would stall the member again.
 */
export function isTemporary({ members, obstacle }: DefragmentationOutcome): boolean {
  if (obstacle?.kind !== 'failed') return obstacle?.kind === 'busy' || obstacle?.kind === 'refused';
  const isTransient = transientCodes.includes(obstacle.fault.code) && !obstacle.wasUnderWay;
  return isTransient && members.every(hasGained);
}
