import { createHash } from 'node:crypto';
import type { WriteTimeRange } from '../../../../machines/backup/change-log-segments.ts';
import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import { isReleaseRecord, undoRules } from '../../../adapters/kubernetes/undo-rules.ts';
import { type ClassifiedWrite, isUndated, type Source, type Write } from './classify-writes.ts';

/** A longer pause ends an action. kubectl and Helm limit their rate, unlike a script. */
export const maxPauseMs = { prefix: 1_000, writer: 3_000, deletion: 3_000, unknown: 3_000 };
/** Helm waits this long for hooks and deletions by default. */
const helmTimeoutMs = 5 * 60_000;
const checksumRange = 16 ** 6;
const helm: Source = { kind: 'writer', name: undoRules.helm.manager };

/** Writes that probably belong together. */
export interface Action {
  readonly source: Source;
  /** True if the backup learned of a part of it late. Its times then only say when that was. */
  isUndated: boolean;
  readonly startMs: number;
  endMs: number;
  /** In order, and never empty. */
  writes: Write[];
  /** The keys that Kubernetes deleted with a namespace or a definition. */
  readonly contents: Set<string>;
  /** A sum over the keys, revisions and values of `writes`. */
  checksum: number;
}

/** The ID has the first and last revision, and the checksum, so it stands for exact writes. */
export function idOf({ writes, checksum }: Action): string {
  const digits = checksum.toString(16).padStart(6, '0');
  return `${writes[0]?.revision}-${writes.at(-1)?.revision}-${digits}`;
}

export function parseActionId(id: string): { first: number; last: number } | null {
  const [, first, last] = /^(\d{1,15})-(\d{1,15})-[0-9a-f]{6}$/.exec(id) ?? [];
  return first === undefined ? null : { first: Number(first), last: Number(last) };
}

export function isDeletion({ kind }: Pick<Write, 'kind'>): boolean {
  return kind === 'delete' || kind === 'mark';
}

/** Groups classified writes, which it takes in order. */
export class ActionGrouper {
  /** The oldest comes first. */
  readonly actions = new Set<Action>();
  readonly #root: string;
  /** The last action of each source. */
  readonly #open = new Map<string, Action>();
  readonly #markedBy = new Map<string, Action>();
  /** The actions that began with an update of a release record, by its key. */
  readonly #releases = new Map<string, Action>();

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
      this.#markedBy.get(role.cause)?.contents.add(key);
    if (role.is !== 'step' && role.is !== 'expiry') return;
    const running = (source: Source) => this.#running(source, classified, seen);
    if (role.is === 'expiry' && !running(role.source)) return;
    const action =
      (kind === 'delete' ? this.#resumeUninstall(key, atMs) : undefined) ??
      (role.source.kind === 'deletion' ? running(helm) : undefined) ??
      running(role.source) ??
      this.#start(role.source, write, seen);
    const hash = createHash('sha256').update(`${revision} ${kind} ${key}`);
    if (event.kind === 'put') hash.update(event.value);
    action.checksum = (action.checksum + hash.digest().readUIntBE(0, 3)) % checksumRange;
    // Leases that keep expiring must not keep the action open.
    if (role.is === 'step') action.endMs = atMs;
    action.isUndated ||= isUndated(seen);
    action.writes.push(write);
    if (kind === 'mark') this.#markedBy.set(key, action);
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
    this.actions.add(action);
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
    const namespaceOf = (one: string) => parseObjectKey(one, this.#root)?.namespace;
    for (const action of this.actions) {
      if (action.source.kind !== 'deletion' || startOf(action) < startOf(uninstall)) continue;
      if (!action.writes.some((write) => namespaceOf(write.key) === namespaceOf(key))) continue;
      uninstall.writes = uninstall.writes.concat(action.writes);
      uninstall.checksum = (uninstall.checksum + action.checksum) % checksumRange;
      for (const content of action.contents) uninstall.contents.add(content);
      this.actions.delete(action);
      if (this.#open.get(nameOf(action.source)) === action)
        this.#open.delete(nameOf(action.source));
    }
    uninstall.writes.sort((a, b) => a.revision - b.revision);
    this.#open.set(nameOf(helm), uninstall);
    return uninstall;
  }
}

function nameOf({ kind, name = '' }: Source): string {
  return `${kind} ${name}`;
}
