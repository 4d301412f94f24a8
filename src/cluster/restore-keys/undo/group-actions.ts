import { createHash } from 'node:crypto';
import type { WriteTimeRange } from '../../../../machines/backup/change-log-segments.ts';
import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import { holdsData, isReleaseRecord, undoRules } from '../../../adapters/kubernetes/undo-rules.ts';
import {
  type ClassifiedWrite,
  isUndated,
  restoreSource,
  type Source,
  type Write,
} from './classify-writes.ts';

/** A longer pause ends an action. kubectl and Helm limit their rate, unlike a script. */
export const maxPauseMs = { prefix: 1_000, writer: 3_000, deletion: 3_000, unknown: 3_000 };
/** Helm waits this long for hooks and deletions by default. */
const helmTimeoutMs = 5 * 60_000;
/** An object that is created again this soon after its deletion was replaced. */
const replacementMs = 10 * 60_000;
const checksumRange = 16 ** 6;
const helm: Source = { kind: 'writer', name: undoRules.helm.manager };

/** Writes that probably belong together. */
export interface Action {
  source: Source;
  /** True if the backup learned of a part of it late. Its times then only say when that was. */
  isUndated: boolean;
  readonly startMs: number;
  endMs: number;
  /** In order, and never empty. */
  writes: Write[];
  /** The keys that Kubernetes deleted with a namespace or a definition, or because of an edit. */
  readonly contents: Set<string>;
  /** A sum over the keys, revisions and values of `writes`. */
  checksum: number;
}

/** The ID has the first and last revision, and the checksum, so it stands for exact writes. */
export function idOf({ writes, checksum }: Action): string {
  const digits = checksum.toString(16).padStart(6, '0');
  return `${writes[0]?.revision}-${writes.at(-1)?.revision}-${digits}`;
}

export function spanOf({ writes }: { readonly writes: readonly Write[] }) {
  return { first: writes[0]?.revision ?? 0, last: writes.at(-1)?.revision ?? 0 };
}

export function parseActionId(id: string): { first: number; last: number } | null {
  const [, first, last] = /^(\d{1,15})-(\d{1,15})-[0-9a-f]{6}$/.exec(id) ?? [];
  return first === undefined ? null : { first: Number(first), last: Number(last) };
}

export function isDeletion({ kind }: Pick<Write, 'kind'>): boolean {
  return kind === 'delete' || kind === 'mark';
}

/** Returns the keys of an action by what it did to them in the end. */
export function effectsOf({ writes }: Pick<Action, 'writes'>) {
  const effects = new Map<string, 'deleted' | 'changed' | 'created'>();
  for (const write of writes) {
    const isNew =
      (effects.get(write.key) ?? write.kind).startsWith('create') && !write.isReplacement;
    effects.set(write.key, isDeletion(write) ? 'deleted' : isNew ? 'created' : 'changed');
  }
  const keys = { deleted: [] as string[], changed: [] as string[], created: [] as string[] };
  for (const [key, effect] of effects) keys[effect].push(key);
  return keys;
}

/** Groups classified writes, which it takes in order. */
export class ActionGrouper {
  readonly #actions = new Set<Action>();
  readonly #root: string;
  /** The last action of each source. */
  readonly #open = new Map<string, Action>();
  /** The action that last marked or changed each object. */
  readonly #writtenBy = new Map<string, Action>();
  /** The actions that began with an update of a release record, by its key. */
  readonly #releases = new Map<string, Action>();
  /** The namespaces in which each of Helm's actions wrote. */
  readonly #namespaces = new Map<Action, Set<string>>();

  constructor(root: string) {
    this.#root = root;
  }

  /** No action continues across a gap in the change log. */
  interrupt(): void {
    this.#open.clear();
    this.#releases.clear();
  }

  add(classified: ClassifiedWrite, seen: WriteTimeRange): void {
    const { write, role, event } = classified;
    const [{ key, revision, kind }, atMs] = [write, seen.toMs];
    if (role.is === 'consequence' && role.cause !== key)
      this.#writtenBy.get(role.cause)?.contents.add(key);
    if (role.is !== 'step' && role.is !== 'expiry') return;
    const running = (source: Source) => this.#running(source, classified, seen);
    if (role.is === 'expiry' && !running(role.source)) return;
    const burst = this.#burstOf(write, role.source, atMs);
    const action =
      burst ??
      (kind === 'delete' ? this.#resumeUninstall(key, atMs) : undefined) ??
      (role.source.kind === 'deletion' ? this.#ifIn(role.source, running(helm)) : undefined) ??
      running(role.source) ??
      this.#start(role.source, write, seen);
    const hash = createHash('sha256').update(`${revision} ${kind} ${key}`);
    if (event.kind === 'put') hash.update(event.value);
    action.checksum = (action.checksum + hash.digest().readUIntBE(0, 3)) % checksumRange;
    // Heartbeats, and leases that keep expiring, must not keep the action open.
    if (role.is === 'step' && burst === undefined) action.endMs = atMs;
    action.isUndated ||= isUndated(seen);
    action.writes.push(write);
    const isEdit = kind === 'change' && role.source.kind !== 'prefix' && !write.isDuringDeletion;
    if (kind === 'mark' || isEdit) this.#writtenBy.set(key, action);
    if (nameOf(action.source) !== nameOf(helm)) return;
    const namespaces = this.#namespaces.get(action) ?? new Set(['']);
    this.#namespaces.set(action, namespaces.add(this.#namespaceOf(key)));
  }

  /** Returns all actions, the oldest first. Call it once, after the last write. */
  finish(): readonly Action[] {
    const lastOf = new Map<string, Action>();
    for (const action of this.#actions) {
      const earlier = lastOf.get(action.writes[0]?.key ?? '');
      if (earlier !== undefined && this.#replaces(action, earlier)) {
        this.#merge(earlier, action);
        [earlier.source, earlier.endMs] = [action.source, action.endMs];
      } else if (action.source.kind === 'deletion')
        for (const { key } of action.writes) lastOf.set(key, action);
    }
    return [...this.#actions];
  }

  /**
   * Tells whether an action creates exactly the objects that an earlier one deleted. S39: if either
   * did more, the creation may be a repair, which an undo of the deletion must keep. An encrypted
   * object may be the old one, restored.
   */
  #replaces({ source, writes, startMs, isUndated }: Action, deletion: Action): boolean {
    if (deletion.source.kind !== 'deletion' || source === restoreSource) return false;
    if (isUndated || deletion.isUndated || startMs - deletion.endMs > replacementMs) return false;
    if ((writes[0]?.revision ?? 0) < (deletion.writes.at(-1)?.revision ?? 0)) return false;
    const deleted = new Set(deletion.writes.map(({ key }) => key));
    const isCreation = ({ key, kind, isEncrypted }: Write) =>
      kind === 'create' &&
      !isEncrypted &&
      deleted.delete(key) &&
      !holdsData(parseObjectKey(key, this.#root)?.resource ?? '');
    // Controllers create the dependents again.
    const isBack = ({ key, isDependent }: Write) => isDependent || !deleted.has(key);
    return writes.every(isCreation) && deletion.writes.every(isBack);
  }

  /**
   * The status updates that follow an edit of an encrypted object look like a heartbeat. Returns the
   * action of that edit.
   */
  #burstOf({ key, isEncrypted }: Write, { scope }: Source, atMs: number): Action | undefined {
    const action = isEncrypted && scope === key ? this.#writtenBy.get(key) : undefined;
    if (action === undefined || action.source.scope === key || action.isUndated) return undefined;
    return atMs - action.endMs <= maxPauseMs.unknown ? action : undefined;
  }

  #merge(action: Action, other: Action): void {
    action.writes = action.writes.concat(other.writes);
    action.checksum = (action.checksum + other.checksum) % checksumRange;
    for (const content of other.contents) action.contents.add(content);
    this.#actions.delete(other);
    if (this.#open.get(nameOf(other.source)) === other) this.#open.delete(nameOf(other.source));
  }

  /** Returns an action of Helm if a deletion is in one of its namespaces, or cluster-scoped. */
  #ifIn({ scope = '' }: Source, action: Action | undefined): Action | undefined {
    return action && this.#namespaces.get(action)?.has(scope) ? action : undefined;
  }

  #namespaceOf(key: string): string {
    return parseObjectKey(key, this.#root)?.namespace ?? '';
  }

  #running(
    source: Source,
    { write, pausedAt }: ClassifiedWrite,
    seen: WriteTimeRange,
  ): Action | undefined {
    const action = this.#open.get(nameOf(source));
    const last = action?.writes.at(-1)?.revision ?? 0;
    if (action === undefined || last === write.revision) return action;
    // S39: writes that reached the backup together may have been made hours apart. Only Kubernetes
    // has heartbeats that show the pauses between them.
    const mayHavePaused =
      source.kind === 'prefix' ? action.isUndated || isUndated(seen) : last < pausedAt;
    if (mayHavePaused) return undefined;
    const atMs = isUndated(seen) ? seen.fromMs : seen.toMs;
    return atMs - action.endMs <= maxPauseMs[source.kind] ? action : undefined;
  }

  #start(source: Source, { key, kind }: Write, seen: WriteTimeRange): Action {
    const contents = new Set<string>();
    const action: Action = {
      source,
      isUndated: false,
      startMs: seen.toMs,
      endMs: seen.toMs,
      writes: [],
      contents,
      checksum: 0,
    };
    this.#actions.add(action);
    this.#open.set(nameOf(source), action);
    if (kind === 'change' && isReleaseRecord(parseObjectKey(key, this.#root)))
      this.#releases.set(key, action);
    return action;
  }

  /** An uninstallation can pause for hooks. It shows only when Helm deletes the release record. */
  #resumeUninstall(key: string, atMs: number): Action | undefined {
    const uninstall = this.#releases.get(key);
    this.#releases.delete(key);
    if (uninstall === undefined || atMs - uninstall.endMs > helmTimeoutMs) return undefined;
    if (!uninstall.writes.slice(1).every(isDeletion)) return undefined;
    const startOf = ({ writes }: Action) => writes[0]?.revision ?? 0;
    const deletionsIn = (scope: string) =>
      [...this.#actions].filter(
        (action) =>
          nameOf(action.source) === nameOf({ kind: 'deletion', scope }) &&
          startOf(action) > startOf(uninstall),
      );
    const own = deletionsIn(this.#namespaceOf(key));
    const pauseMs = maxPauseMs.deletion;
    const alongside = deletionsIn('').filter(({ startMs, endMs }) =>
      own.some((one) => startMs <= one.endMs + pauseMs && one.startMs <= endMs + pauseMs),
    );
    for (const action of [...own, ...alongside]) this.#merge(uninstall, action);
    uninstall.writes.sort((a, b) => a.revision - b.revision);
    this.#open.set(nameOf(helm), uninstall);
    return uninstall;
  }
}

function nameOf({ kind, name = '', scope = '' }: Source): string {
  return `${kind} ${scope} ${name}`;
}
