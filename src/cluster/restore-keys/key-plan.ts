import type { Revision } from '../../adapters/etcd/client/endpoint.ts';
import type { LiveValue } from '../../adapters/etcd/client/raw-keys.ts';
import type { KubernetesObject } from '../../adapters/kubernetes/decode.ts';
import {
  type InspectedValue,
  isMarkedForDeletion,
} from '../../adapters/kubernetes/object-summary.ts';
import type { Selector } from './selector.ts';
import type { StoredValue } from './stored-values.ts';

/** Why a key is left out although nothing is wrong. */
export type SkipReason =
  | 'reserved'
  | 'unchanged'
  | 'exists'
  | 'held'
  | 'lease-expired'
  | 'recreated'
  | 'created'
  | 'created-object'
  | 'created-in-kubernetes'
  | 'terminating';

/** Why a key cannot be restored. The command then fails, after it has written the other keys. */
export type RefusalReason =
  | 'not-found'
  | 'terminating'
  | 'namespace-missing'
  | 'namespace-terminating'
  | 'owner-missing'
  | 'address-in-use'
  | 'volume-in-use'
  | 'claim-missing'
  | 'encryption-key-unknown'
  | 'ambiguous'
  | 'changed'
  | 'conflict'
  | 'held'
  | 'needs-patch'
  | 'irreversible'
  | 'version-missing'
  | 'dependent-missing'
  | 'lease-expired'
  | 'rejected'
  | 'deleted-again';

export type Verdict =
  | { readonly action: 'create' | 'overwrite' | 'delete' }
  | { readonly action: 'skip'; readonly reason: SkipReason }
  | {
      readonly action: 'refuse';
      readonly reason: RefusalReason;
      readonly message: string;
      readonly laterChange?: LaterChange | undefined;
    };

export const changedSincePreview: Verdict = {
  action: 'refuse',
  reason: 'changed',
  message: 'Another client changed it after the preview. Its change was kept.',
};

/** The next deletion of such a namespace would leave its contents behind. */
export const lostFinalizer: Verdict = {
  action: 'refuse',
  reason: 'conflict',
  message:
    'Its deletion is cancelled, but it has lost its finalizer, and was changed since. Put ' +
    '"kubernetes" back into spec.finalizers through its subresource "finalize".',
};

/** The last change to a key that does not belong to the action which is undone. */
export interface LaterChange {
  readonly kind: 'put' | 'delete';
  readonly revision: number;
  readonly time: string;
  readonly likelyWriter: string | null;
}

/** What the action which is undone left of a key. */
export interface Outcome {
  /** The digest of its content. Null if the key was deleted. */
  readonly digest: string | null;
  /** True if Kubernetes was still deleting it. */
  readonly isMarked: boolean;
  /** The key did not exist before. Its stored value is then the one that the action wrote. */
  readonly isCreated: boolean;
  /** Kubernetes deleted it in response to the action. */
  readonly isDependent: boolean;
  readonly laterChange: LaterChange | undefined;
  /** What the action did to an object, in order. Writes of others lie between two of them. */
  readonly edits?: readonly Edit[] | undefined;
  /** The keys that Kubernetes deleted because the action edited this object. */
  readonly effects?: readonly string[] | undefined;
  /** It is among the `effects` of another key. */
  readonly isEffect?: boolean;
  /** A controller may still be emptying it, even if its deletion was cancelled. */
  readonly isSweeping?: boolean;
  /** The old value, with what others changed while Kubernetes was deleting it. */
  readonly withEdits?: StoredValue;
  /** The revision at which its most recent deletion began, if the action wrote it before that. */
  readonly deletedAt?: number;
  /** It is encrypted, and its stored value may be from after its deletion began. */
  readonly mayBeMarked?: boolean;
  /** It is encrypted, and was written again after its mark. That may have been an edit. */
  readonly mayBeEdited?: boolean;
  /** It is an encrypted StatefulSet, and these claims of its namespace were deleted with it or later. */
  readonly deletedClaims?: readonly string[];
  /** The last revision at which the key had its stored value. */
  readonly storedAt?: number;
}

export interface Edit {
  readonly before: StoredValue;
  /** After a deletion, this is the first version of the object that took the name, if any. */
  after?: StoredValue | undefined;
}

export interface LiveSummary extends Pick<LiveValue, 'modRevision'>, InspectedValue {
  /** Set only if the key was changed after it was created. */
  readonly createRevision?: Revision;
}

export interface PlannedKey {
  /** In latin1. */
  readonly key: string;
  /** For an object that exists, its summary describes the result, which has the live status. */
  stored: StoredValue;
  /** Without its value, because a restore can find millions of keys in the cluster. */
  live: LiveSummary | undefined;
  /** The lease to attach the key to. */
  readonly leaseId?: string | undefined;
  /** The keys without which this one must not be written. They are written earlier, or with it. */
  needs?: PlannedKey[];
  /** Set if the write keeps the live status. It then depends only on this digest of the content. */
  liveDigest?: string;
  /** Set if the API server must make the change. A Secret has no command unless that is asked for. */
  patch?: {
    readonly message: string;
    readonly command: string | undefined;
    readonly laterChange: LaterChange | undefined;
    readonly before: KubernetesObject;
    readonly after: KubernetesObject;
  };
  /** An undo of this write would be refused. */
  isOneWay?: boolean;
  /** The names of the claims that the additional pods of a StatefulSet will mount. */
  mounts?: readonly string[];
  /** Later checks and the write can change it. */
  verdict: Verdict;
  /** The revision at which the restore wrote it. */
  writtenAt?: Revision | undefined;
  /** Most keys share one empty list, so `addWarning` replaces it. */
  warnings: readonly string[];
}

/** Keys to write together. A lone key needs no array, which saves memory. */
export type KeyGroup = PlannedKey | readonly PlannedKey[];

export type OnProgress = (doneKeys: number, totalKeys: number) => void;

/** What a command shows about a key. */
export type KeyRow = Pick<PlannedKey, 'key' | 'verdict' | 'warnings' | 'patch' | 'needs'> &
  Partial<Pick<PlannedKey, 'live'>>;

export interface RestoreOptions {
  readonly selector: Selector;
  readonly overwrite: boolean;
  readonly includeExpired: boolean;
  /** Turns conflicts into warnings, except those in `neverForced`. */
  readonly force: boolean;
  readonly neverForced?: readonly RefusalReason[];
  readonly includeReserved?: boolean;
  /** S38: the backup is disputed. */
  readonly isDisputed?: boolean;
  /** For an undo. A key that is still as the action left it is written without `overwrite`. */
  readonly outcomes?: ReadonlyMap<string, Outcome>;
  readonly deletesCreated?: boolean;
  readonly showsSecrets?: boolean;
  /** The name of the restore point, for `--at`. An undo has none. */
  readonly at?: string;
  /** The restore point and its name for `--at`, if e2d chose it because a deletion began there. */
  readonly chosenPoint?: { readonly revision: number; readonly name: string } | undefined;
}

/** Tells whether the restore will write or delete this key. */
export function isWritten({ verdict }: Pick<PlannedKey, 'verdict'>): boolean {
  return verdict.action !== 'skip' && verdict.action !== 'refuse';
}

export function needsPatch({ verdict }: Pick<PlannedKey, 'verdict'>): boolean {
  return verdict.action === 'refuse' && verdict.reason === 'needs-patch';
}

/** Tells whether the restore will replace an object that Kubernetes is deleting. */
export function cancelsDeletion(planned: PlannedKey): boolean {
  return planned.verdict.action === 'overwrite' && isMarkedForDeletion(planned.live);
}

/** Tells whether an earlier run has cancelled a deletion, whose last pass may still be under way. */
export function isStillSwept({ key, live }: KeyRow, { outcomes }: RestoreOptions): boolean {
  return live !== undefined && !isMarkedForDeletion(live) && !!outcomes?.get(key)?.isSweeping;
}

/** Tells whether an encrypted object was deleted and created again. Its UID would show that too. */
export function isRecreatedUnseen({ live, stored }: PlannedKey): boolean {
  if (live === undefined || (live.encryptionKey ?? stored.encryptionKey) === undefined)
    return false;
  return Number(live.createRevision ?? live.modRevision) > stored.modRevision;
}

/** Returns the value that the key will have after the restore, if any. */
export function valueAfter(planned: PlannedKey): InspectedValue | undefined {
  return isWritten(planned) ? planned.stored : planned.live;
}

export function addWarning(planned: PlannedKey, warning: string): void {
  planned.warnings = [...planned.warnings, warning];
}

export function addNeed(planned: PlannedKey, needed: PlannedKey): void {
  planned.needs ??= [];
  planned.needs.push(needed);
}

/** Refuses a key because of a conflict, unless the operator forces the restore. */
export function refuseUnlessForced(
  planned: PlannedKey,
  { reason, message }: { readonly reason: RefusalReason; readonly message: string },
  { force, neverForced = [], outcomes }: RestoreOptions,
): void {
  // To force an edit back must not leave its pods with a claim that has no volume.
  const isVolumeLost = reason === 'claim-missing' || reason === 'volume-in-use';
  const isForced = force && !(isVolumeLost && outcomes?.get(planned.key)?.isEffect);
  if (isForced && !neverForced.includes(reason)) addWarning(planned, message);
  else if (isWritten(planned)) planned.verdict = { action: 'refuse', reason, message };
}
