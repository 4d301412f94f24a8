import type { ErrorInfo } from '../facts.ts';
import type { Refusal } from '../rules.ts';
import type { QuotaUsageReport } from '../status-report.ts';
import { type Defragmented, hasReleasedSpace, type MemberDatabase } from './defragmentation.ts';

/** The live data under one key prefix. */
export interface PrefixUse {
  readonly prefix: string;
  readonly bytes: number;
  readonly keys: number;
}

/** Why work on the databases did not start, or did not continue. */
export type DefragBlocker =
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  /** Another node is changing or restarting a member, or is doing the same work. */
  | { readonly kind: 'busy'; readonly holder: string }
  /** `wasUnderWay` is set if etcd failed during the defragmentation itself. */
  | { readonly kind: 'failed'; readonly fault: ErrorInfo; readonly wasUnderWay?: true };

/** The outcome of an attempt to make a full database accept writes again. `made` is success. */
export type SpaceOutcome =
  | {
      readonly kind: 'made';
      /** How many revisions of history remain for watchers. Null if all of them do. */
      readonly keptRevisions: number | null;
      /** The usage of the fullest database afterwards. Absent in event logs of earlier versions. */
      readonly room?: QuotaUsageReport;
    }
  /** Live data fills the database, and no history is left to compact. */
  | {
      readonly kind: 'full';
      readonly inUseBytes: number;
      readonly quotaBytes: number;
      /** The prefixes that hold the data, largest first. Absent if they could not be determined. */
      readonly prefixes?: readonly PrefixUse[];
    }
  | DefragBlocker;

/** The outcome of defragmenting the members one at a time. */
export interface DefragmentationOutcome {
  /** The members that were defragmented, in order. */
  readonly members: readonly Defragmented[];
  /** Why the remaining members were skipped. Absent if nothing stopped the work. */
  readonly obstacle?: DefragBlocker | StallTooLong;
}

/** The member would be unavailable for longer than allowed, so an operator must choose the time. */
export interface StallTooLong {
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
  return isTransient && members.every(hasReleasedSpace);
}
