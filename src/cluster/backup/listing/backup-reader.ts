import type {
  StoredRevision,
  WriteTimeRange,
} from '../../../../machines/backup/change-log-segments.ts';
import { isBackupDamage } from '../../../../machines/backup/defects.ts';
import type { DigestRange } from '../../../../machines/backup/digests.ts';
import { distrustOf, isListedAsEncrypted } from '../../../../machines/backup/encryption.ts';
import type { History } from '../../../../machines/backup/graph/histories.ts';
import { allBranchesOf } from '../../../../machines/backup/planner/all-branches.ts';
import type { Branch } from '../../../../machines/backup/planner/branches.ts';
import { livedHistories, planRestore } from '../../../../machines/backup/planner/plan-restore.ts';
import { stateNameOf } from '../../../../machines/backup/planner/revision.ts';
import type {
  ChangeRange,
  Probe,
  ProbeResult,
  Refusal,
  Requester,
  RestorePlan,
  RestoreRequest,
  SegmentRange,
  StoreContents,
  Unread,
} from '../../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { parseSnapshotId } from '../../../../machines/backup/snapshot-id.ts';
import { type E2dEntry, isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { Bounds, StoredObject } from '../../../adapters/object-stores/object-store.ts';
import { inParallel } from '../../../base/clock/in-parallel.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { platformOf } from '../../../base/errors/say.ts';
import { BrokenChangeLogError } from '../change-log/segments/change-log-errors.ts';
import {
  buildChangeLog,
  lineageDirectory,
  type StoredChangeLog,
} from '../change-log/segments/change-log-layout.ts';
import type { KeyFilter, LookupHints } from '../change-log/segments/key-index.ts';
import { listChangeLogs } from '../change-log/segments/list-change-logs.ts';
import { withMergedCopies } from '../change-log/segments/merged-copies.ts';
import { readChangeLog } from '../change-log/segments/read-change-log.ts';
import { RunningHash } from '../change-log/segments/running-hash.ts';
import { ProofReader } from '../digests/proof-reader.ts';
import { isEncrypted } from '../formats/layers.ts';
import { type KeySelection, latin1Of, matcherOf } from '../key-history/key-selection.ts';
import { stateDigestOf } from '../key-history/state-digest.ts';
import type { OpenSnapshots, StoreView } from '../open-snapshots.ts';
import { readStored } from '../snapshots/fetch-snapshot.ts';
import type { Listing } from './read-catalogue.ts';
import { readClearedPoints, readProbe } from './read-probe.ts';

/** A requester without its keys, which the reader adds. */
export type RestoreRequester = Omit<Requester, 'keyIds'>;

/** The etcd version of a requester that reads any snapshot, or checks the version itself. */
export const anyEtcdVersion = '3.9999.0';

type BaseSnapshot = Pick<SnapshotRecord, 'id' | 'lineage' | 'revision' | 'encryptionKeyId'>;

export interface ChangesOptions {
  /**
   * Gets the running hash of a range. Its last value for each range is the hash at the range's end.
   */
  readonly onDigest?: (range: ChangeRange, digest: string) => void;
  /** Skips segments that an index rules out. The caller still has to filter the events. */
  readonly filter?: KeyFilter | undefined;
  /** True to read the original segments, and none of their copies in merged objects. */
  readonly isOriginalsOnly?: boolean;
  /** True if a large revision may come in several parts, so that it is never all in memory. */
  readonly inParts?: boolean | undefined;
}

export interface ReadProgress {
  show(doneRevisions: number, totalRevisions: number): void;
  end(): void;
}

/** Reads the backup store for the restore planner, and reads the changes that a plan names. */
export class BackupReader {
  /** Shows how far `selectedChanges` has read. */
  progress: ReadProgress | undefined;
  /** S34: if set, plans warn of unencrypted data, and `selectedChanges` reports it here. */
  onUnencrypted: ((warning: string) => void) | undefined;
  /** S34: true if encryption is on, so that an operator must name an unencrypted backup. */
  requiresEncryption = false;
  readonly #store: StoreView | OpenSnapshots;
  readonly #signal: AbortSignal;
  #listing: Listing;
  #proofs: ProofReader | undefined;
  readonly #logs = new Map<string, StoredChangeLog>();
  /** Every log that was ever listed, so that a plan stays readable after a new listing. */
  readonly #everListed = new Map<string, StoredChangeLog>();
  readonly #listedFrom = new Map<string, string>();
  readonly #times = new Map<string, readonly WriteTimeRange[]>();
  readonly #states = new Map<string, string | null>();
  readonly #digests = new Map<string, DigestRange | null>();
  readonly #probed: Map<string, ProbeResult>;

  /** `probed` lets a caller keep the digests that were read for its next reader. */
  constructor(
    store: StoreView,
    listing: Listing,
    signal: AbortSignal,
    probed = new Map<string, ProbeResult>(),
  ) {
    this.#probed = probed;
    this.#store = store;
    this.#listing = listing;
    this.#signal = signal;
  }

  static async open(store: StoreView, { signal }: Bounds): Promise<BackupReader> {
    return new BackupReader(
      store,
      await store.catalogue.list({ signal, withSuccessors: true }),
      signal,
    );
  }

  /** Continues from a listing that was made with `withSuccessors`. */
  static of(store: StoreView, listing: Listing, { signal }: Bounds): BackupReader {
    return new BackupReader(store, listing, signal);
  }

  get listing(): Listing {
    return this.#listing;
  }

  get proofs(): ProofReader {
    const source = { objects: this.#objects, keys: this.#store.keys, signal: this.#signal };
    this.#proofs ??= new ProofReader(source, this.#everListed);
    return this.#proofs;
  }

  get contents(): StoreContents {
    const { entries, unknown } = this.#listing;
    return {
      entries,
      unknown,
      rollbacks: this.#listing.rollbacks,
      logs: this.#logs,
      listedFrom: this.#listedFrom,
      times: this.#times,
      states: this.#states,
      probed: this.#probed,
      digestsOf: (entry) => this.#digestsOf(entry),
    };
  }

  requester(requester: RestoreRequester): Requester {
    return {
      ...requester,
      keyIds: this.#store.keys.map(({ id }) => id),
      platform: platformOf(process.env),
    };
  }

  async plan(request: RestoreRequest, requester: RestoreRequester): Promise<RestorePlan | Refusal> {
    const outcome = await this.#planPreferringEncrypted(request, requester);
    if (outcome.kind === 'refusal' || this.onUnencrypted === undefined) return outcome;
    const id = await this.unencryptedIn(outcome);
    if (id === null) return outcome;
    return { ...outcome, warnings: [`${distrustOf(`Backup ${id}`)}.`, ...outcome.warnings] };
  }

  /**
   * Returns the ID of an unencrypted snapshot whose data or change log a plan uses, or null. This
   * serves decisions and advice. Only reading the data proves that it is encrypted.
   */
  async unencryptedIn({
    entry,
    ranges,
  }: Pick<RestorePlan, 'entry' | 'ranges'>): Promise<string | null> {
    return (await this.#seemsEncrypted(entry)) ? this.unencryptedLogIn(ranges) : entry.id;
  }

  /** All other change logs are read with a key, and reject a segment that is not encrypted. */
  unencryptedLogIn(ranges: readonly ChangeRange[]): string | null {
    const ids = ranges.map(({ snapshotId }) => snapshotId);
    return ids.find((id) => !this.#everListed.get(id)?.key) ?? null;
  }

  /** Returns a reader of the same listing without the unencrypted snapshots. */
  async encryptedOnly(): Promise<BackupReader> {
    const entries: SnapshotEntry[] = [];
    for (const entry of this.#listing.entries)
      if (entry.kind !== 'etcd-manager' && (await this.#seemsEncrypted(entry))) entries.push(entry);
    const listing = { ...this.#listing, entries };
    const catalogue = { store: this.#store.catalogue.store, list: async () => listing };
    return new BackupReader({ catalogue, keys: this.#store.keys }, listing, this.#signal);
  }

  async #seemsEncrypted(entry: SnapshotEntry): Promise<boolean> {
    if (entry.kind === 'e2d' || !('config' in this.#store)) return isListedAsEncrypted(entry);
    const stored = await readStored(entry, this.#store, { signal: this.#signal });
    try {
      return await isEncrypted(stored);
    } catch (error) {
      if (error instanceof E2dError && isBackupDamage(error.code)) return false;
      throw error;
    } finally {
      stored.destroy();
    }
  }

  /** S34: a forged backup must neither block nor alter a point that an encrypted one leads to. */
  async #planPreferringEncrypted(request: RestoreRequest, requester: RestoreRequester) {
    const outcome = await this.#planWithRetry(request, requester);
    if (request.kind !== 'revision') return outcome;
    const entries = this.#listing.entries.filter(isListedAsEncrypted);
    if (!entries.some(({ id }) => id === request.from)) return outcome;
    if (outcome.kind === 'plan' && (await this.unencryptedIn(outcome)) === null) return outcome;
    const encrypted = await this.#plan(request, requester, entries);
    return encrypted.kind === 'plan' && encrypted.entry.id === request.from ? encrypted : outcome;
  }

  async #planWithRetry(request: RestoreRequest, requester: RestoreRequester) {
    const outcome = await this.#plan(request, requester);
    if (outcome.kind === 'plan' || outcome.reason !== 'gap') return outcome;
    // A running cluster can store a snapshot between two listings, which looks like a gap.
    this.#listing = await this.#store.catalogue.list({
      signal: this.#signal,
      withSuccessors: true,
    });
    this.#logs.clear();
    this.#listedFrom.clear();
    return this.#plan(request, requester);
  }

  async #plan(
    request: RestoreRequest,
    requester: RestoreRequester,
    entries = this.#listing.entries,
  ): Promise<RestorePlan | Refusal> {
    for (;;) {
      const outcome = planRestore(
        { ...this.contents, entries },
        request,
        this.requester(requester),
      );
      if (outcome.kind !== 'unread') return outcome;
      await this.#read(outcome);
    }
  }

  /** Returns the histories that the requester's cluster went through, the latest first. */
  async histories(requester: RestoreRequester): Promise<readonly History[] | Refusal> {
    for (;;) {
      const lived = livedHistories(this.contents, this.requester(requester));
      if (!('kind' in lived) || lived.kind === 'refusal') return lived;
      await this.#read(lived);
    }
  }

  /** Returns the branches that the listed logs of a history show, the oldest first. */
  async branches(history: History, requester: RestoreRequester): Promise<readonly Branch[]> {
    for (;;) {
      const branches = allBranchesOf(
        { history, contents: this.contents },
        this.requester(requester),
      );
      if (!('kind' in branches)) return branches;
      await this.#read(branches);
    }
  }

  async readProbes(probes: readonly Probe[]): Promise<void> {
    const read = async (probe: Probe, signal: AbortSignal) => {
      const log = this.#everListed.get(probe.snapshotId);
      if (log === undefined) throw new Error('The change log to compare was never listed.');
      const source = { objects: this.#objects, keys: this.#store.keys, signal };
      this.#probed.set(probe.name, await readProbe(probe, log, source));
    };
    await inParallel(probes, read, { atMost: 4, signal: this.#signal });
  }

  #digestsOf(entry: E2dEntry): DigestRange | null {
    const { id } = entry;
    try {
      if (!this.#digests.has(id)) this.#digests.set(id, this.proofs.ofSnapshot(entry));
    } catch (error) {
      // A restore from this snapshot reports the cause.
      if (!(error instanceof E2dError)) throw error;
      this.#digests.set(id, null);
    }
    return this.#digests.get(id) ?? null;
  }

  async #read(unread: Unread): Promise<void> {
    if ('probes' in unread) await this.readProbes(unread.probes);
    else if ('logsFrom' in unread) await this.listLogs(unread.lineage, unread.logsFrom);
    else if ('logsOf' in unread) {
      const bounds = { atMost: 8, signal: this.#signal };
      await inParallel(unread.logsOf, (entry) => this.logOf(entry), bounds);
    } else if ('statesOf' in unread)
      for (const plan of unread.statesOf) await this.#readState(plan);
    else await this.readTimes(unread.timesOf);
  }

  async #readState(plan: RestorePlan): Promise<void> {
    const [name, snapshots] = [stateNameOf(plan), this.#store];
    if (this.#states.has(name)) return;
    // A view of the backup store cannot download snapshots.
    if (!('config' in snapshots)) return void this.#states.set(name, null);
    const context = { snapshots, backup: this, signal: this.#signal };
    const digest = await stateDigestOf(plan, context).catch((error: unknown) => {
      if (error instanceof E2dError && isBackupDamage(error.code)) return null;
      throw error;
    });
    this.#states.set(name, digest);
  }

  /** Reads when each revision of these segments was written. */
  async readTimes(segments: readonly SegmentRange[]): Promise<void> {
    for (const { key, range } of segments) {
      if (!this.#times.has(key)) this.#times.set(key, await this.#timesOf(range));
    }
  }

  /** Lists the change logs of a lineage, from a snapshot id on. */
  async listLogs(lineage: string, from = ''): Promise<void> {
    const listedFrom = this.#listedFrom.get(lineage);
    if (listedFrom !== undefined && listedFrom <= from) return;
    const after = from === '' ? {} : { after: `${lineageDirectory(lineage)}${from}/` };
    const found = await listChangeLogs(this.#objects, lineage, {
      signal: this.#signal,
      ...after,
    });
    this.addLogs(lineage, found, from);
    for (const log of [...found.keys()].flatMap((id) => this.#logs.get(id) ?? []))
      await this.#clearDoubts(log);
  }

  /** Adds what `listChangeLogs` found, from a snapshot id on. */
  addLogs(lineage: string, found: ReadonlyMap<string, readonly StoredObject[]>, from = ''): void {
    const records = this.#listing.entries.filter(isE2dEntry).map(({ record }) => record);
    const bases = new Map<string, BaseSnapshot>();
    for (const id of found.keys()) {
      const revision = parseSnapshotId(id)?.revision;
      if (revision !== undefined) bases.set(id, { id, lineage, revision, encryptionKeyId: null });
    }
    for (const record of records) {
      if (record.lineage === lineage && record.id >= from) bases.set(record.id, record);
    }
    for (const base of bases.values()) this.#buildLog(base, found.get(base.id) ?? []);
    this.#listedFrom.set(lineage, from);
  }

  async logOf({ id, record }: E2dEntry): Promise<StoredChangeLog> {
    const cached = this.#logs.get(id);
    if (cached !== undefined) return cached;
    const prefix = `${lineageDirectory(record.lineage)}${id}/`;
    const found = await this.#objects.list(prefix, { signal: this.#signal });
    return this.#clearDoubts(this.#buildLog(record, found));
  }

  async #clearDoubts(listed: StoredChangeLog): Promise<StoredChangeLog> {
    const source = { objects: this.#objects, keys: this.#store.keys, signal: this.#signal };
    const log = { ...listed, cleared: await readClearedPoints(listed, source) };
    this.#logs.set(log.start.snapshotId, log);
    return log;
  }

  /** Without its key a log cannot be read, but its names still show how far it goes. */
  #buildLog(base: BaseSnapshot, found: readonly StoredObject[]): StoredChangeLog {
    const { keys } = this.#store;
    const hasKey = keys.some(({ id }) => id === base.encryptionKeyId);
    const log = buildChangeLog(hasKey ? base : { ...base, encryptionKeyId: null }, found, keys);
    this.#logs.set(base.id, log);
    this.#everListed.set(base.id, log);
    return log;
  }

  async #timesOf(range: ChangeRange): Promise<readonly WriteTimeRange[]> {
    const times: WriteTimeRange[] = [];
    try {
      for await (const { seen } of this.changes([range])) times.push(seen);
      return times;
    } catch (error) {
      if (error instanceof BrokenChangeLogError) return [];
      throw error;
    }
  }

  /** Yields the revisions of these ranges in order. */
  async *changes(
    ranges: readonly ChangeRange[],
    options: ChangesOptions = {},
  ): AsyncGenerator<StoredRevision> {
    for await (const run of this.runsOfChanges(ranges, options)) yield* run;
  }

  /** Like `changes`, and faster. */
  async *runsOfChanges(
    ranges: readonly ChangeRange[],
    { onDigest, filter, isOriginalsOnly, inParts }: ChangesOptions = {},
  ): AsyncGenerator<readonly StoredRevision[]> {
    for (const range of ranges) {
      const log = this.#everListed.get(range.snapshotId);
      const from = range.chain.segments.find(({ last }) => last >= range.first);
      if (log === undefined || from === undefined)
        throw new Error('The change log in the restore plan was never listed.');
      // A log is checked from its snapshot on. A read that starts later can only be checked against
      // the segment names.
      const isFromStart = from.first === log.start.revision + 1;
      const hash = isFromStart ? RunningHash.from(log.start, log.key) : undefined;
      const endDigest = range.chain.segments.find(({ last }) => last >= range.last)?.after ?? '';
      const readOptions = {
        signal: this.#signal,
        from,
        to: range.last,
        inParts,
        ...(hash && { hash }),
      };
      const chain = { ...log, ...range.chain, merged: isOriginalsOnly ? [] : log.merged };
      for await (const run of readChangeLog(this.#objects, chain, { ...readOptions, filter })) {
        onDigest?.(range, hash?.digest ?? endDigest);
        yield run.filter(({ revision }) => revision >= range.first);
      }
    }
  }

  /**
   * Throws `BrokenChangeLogError` if an original segment of these ranges is damaged. `changes` does
   * not notice that while it can read a merged copy instead.
   */
  async checkOriginals(ranges: readonly ChangeRange[]): Promise<void> {
    const compacted = ranges.filter(
      (range) => this.#everListed.get(range.snapshotId)?.merged.length,
    );
    for await (const _ of this.changes(compacted, { isOriginalsOnly: true }))
      this.#signal.throwIfAborted();
  }

  /** Like `changes`, with only the events of the selected keys, and no revision without any. */
  async *selectedChanges(
    ranges: readonly ChangeRange[],
    selection: KeySelection,
    { inParts, ...hints }: LookupHints & Pick<ChangesOptions, 'inParts'> = {},
  ): AsyncGenerator<StoredRevision> {
    const id = this.unencryptedLogIn(ranges);
    if (id !== null) this.onUnencrypted?.(`${distrustOf(`The change log of snapshot ${id}`)}.`);
    const isSelected = matcherOf(selection);
    const filter = selection.prefixes.includes('') ? undefined : { ...hints, matches: isSelected };
    const start = (ranges[0]?.first ?? 1) - 1;
    const total = (ranges.at(-1)?.last ?? 0) - start;
    try {
      for await (const change of this.changes(ranges, { filter, inParts })) {
        this.progress?.show(change.revision - start, total);
        const events = change.events.filter(({ key }) => isSelected(latin1Of(key)));
        if (events.length > 0) yield { ...change, events };
      }
    } finally {
      this.progress?.end();
    }
  }

  get #objects() {
    return withMergedCopies(this.#store.catalogue.store.objects, this.#store.keys);
  }
}
