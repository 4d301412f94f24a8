import { undoneBy } from '../../../machines/backup/graph/rollbacks.ts';
import type { TakenSnapshot } from '../../../machines/backup/snapshot-facts.ts';
import { isOwnData, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type { BootstrapPlan, ClusterRecord, MemberStatus } from '../../../machines/facts.ts';
import type { discardedEnds } from '../../adapters/etcd/e2d-keys/discarded-ends.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import {
  awaitsReports,
  type RestoreReceipt,
  readReceipt,
  receiptPath,
  writeReceipt,
} from './receipt.ts';

export interface ReceiptManagerDeps {
  readonly stateDir: string;
  readonly clock: Pick<Clock, 'wallTime'>;
  /** Reads the last revision of a lineage that can be restored. Null if there is none. */
  readonly backedUpTo?: (lineage: string) => Promise<number | null>;
  /** Tells whether a restore point is of a history that a revert undid. */
  readonly isUndone?: (name: string) => Promise<boolean>;
  readonly ends?: ReturnType<typeof discardedEnds>;
  /** Called if a receipt cannot be written. This does not fail the restore. */
  readonly onProblem: (message: string) => void;
}

/** Describes restored data that has just been installed on this node. */
export interface Installed {
  readonly plan: BootstrapPlan;
  readonly node: string;
  readonly nodeId: string;
  /**
   * The cluster ID of the data that is moved aside, or null if there is no data or it is unknown.
   */
  readonly clusterId: string | null;
  /** The latest snapshot that this node took before a disruptive change. */
  readonly secured: TakenSnapshot | null;
  readonly movedTo: string | null;
  readonly verifiedRevision: number | null;
  readonly keys?: number | null;
  /** The last revision in the database that is moved aside, if it can be read. */
  readonly lastRevision?: number | undefined;
  /** Like `lastRevision`, including the writes that are only in the WAL, if both can be read. */
  readonly loggedRevision?: number | undefined;
}

/**
 * Writes restore receipts. The node writes them itself, because the command that requested the
 * restore may have exited long before.
 */
export class ReceiptManager {
  readonly #deps: ReceiptManagerDeps;
  #discardedRevisions: RestoreReceipt['leftBehind'] = null;
  #warnings: readonly string[] = [];

  constructor(deps: ReceiptManagerDeps) {
    this.#deps = deps;
  }

  /** Records the revisions that the restore request just accepted is known to discard. */
  expect(leftBehind: RestoreReceipt['leftBehind']): void {
    this.#discardedRevisions = leftBehind;
  }

  /** Keeps the warnings about the restore that this node has chosen, for its receipt. */
  warn(warnings: readonly string[]): void {
    this.#warnings = warnings;
  }

  /** Writes the receipt as soon as the restored data is installed. */
  async begin(data: Installed): Promise<void> {
    const { plan, node, nodeId, clusterId, secured, movedTo, lastRevision, loggedRevision } = data;
    const { snapshot, coordinator, id: lineage } = plan;
    if (snapshot === undefined) return;
    const movedAside = movedTo === null ? [] : [movedTo];
    // The command wrote a receipt before moving any data, and was then interrupted.
    const existing = snapshot.isByHand ? await readReceipt(this.#deps.stateDir, lineage) : null;
    if (existing !== null) {
      const installed = { installedAt: this.#now(), movedTo };
      return this.#write({ ...existing, ...installed, writtenAt: this.#now(), movedAside });
    }
    const { id, revision, replaces, isRebuild, copy } = snapshot;
    const kind = isRebuild ? 'rebuild' : replaces === undefined ? 'approve' : 'goBack';
    const safetySnapshot = kind === 'goBack' && coordinator === nodeId ? secured : null;
    // S35: both histories use the same revision numbers, so a range would understate the loss.
    const isUndone = undoneBy(this.#warnings) !== null;
    const discarded = coordinator === nodeId && !isUndone ? this.#discardedRevisions : null;
    const otherNodes = plan.members
      .filter(({ name }) => name !== node)
      .map(({ name }) => ({ node: name }));
    const isShared = kind === 'goBack' && !copy && movedTo !== null && otherNodes.length > 0;
    await this.#write({
      version: 1,
      kind,
      writtenAt: this.#now(),
      node,
      source: { name: isOwnData(id) ? `data of ${node}` : id, revision, lineage: null },
      verifiedRevision: data.verifiedRevision,
      ...(data.keys !== undefined && { keys: data.keys }),
      before: { lineage: replaces ?? null, clusterId },
      after: { lineage, clusterId: null, revision: null },
      leftBehind: discarded && {
        ...discarded,
        to: Math.max(discarded.to, safetySnapshot?.revision ?? 0, lastRevision ?? 0),
      },
      ...(lastRevision !== undefined && { lastRevision }),
      ...(loggedRevision !== undefined && { loggedRevision }),
      ...(isShared && { otherNodes }),
      ...(copy && { copy }),
      freshSnapshot: safetySnapshot?.id ?? null,
      movedAside,
      ...(coordinator === nodeId && this.#warnings.length > 0 && { warnings: [...this.#warnings] }),
    });
    this.#discardedRevisions = null;
    this.#warnings = [];
  }

  /**
   * Completes the receipt once the new cluster is running and reports what it was restored from.
   */
  async conclude(
    { lineage, parent }: ClusterRecord,
    { clusterId, revision }: Pick<MemberStatus, 'clusterId' | 'revision'>,
  ): Promise<void> {
    const existing = await readReceipt(this.#deps.stateDir, lineage);
    if (existing === null) return;
    const { source, before } = existing;
    const from = source.lineage ?? parent?.lineage ?? null;
    const concluded = {
      ...existing,
      writtenAt: this.#now(),
      source: { ...source, lineage: from },
      before: { ...before, lineage: before.lineage ?? from },
      after: { lineage, clusterId, revision },
    };
    await this.#reportEnd(concluded);
    await this.#write(await this.#withBackupEnd(await this.#withOtherEnds(concluded)));
  }

  async #reportEnd(receipt: RestoreReceipt): Promise<void> {
    const { node, after, otherNodes, loggedRevision = null } = receipt;
    if (otherNodes === undefined) return;
    const { ends, onProblem } = this.#deps;
    await ends
      ?.write({ lineage: after.lineage, node, loggedRevision })
      .catch((error) => onProblem(`Cannot share the restore receipt: ${textOf(error)}.`));
  }

  async #withOtherEnds(receipt: RestoreReceipt): Promise<RestoreReceipt> {
    if (!awaitsReports(receipt)) return receipt;
    // After an error, the receipt says which nodes have not reported.
    const ends = await this.#deps.ends?.read(receipt.after.lineage).catch(() => []);
    const { otherNodes: before = [] } = receipt;
    const otherNodes = before.map((other) => {
      const { loggedRevision } = ends?.find(({ node }) => node === other.node) ?? {};
      const isNew = loggedRevision !== undefined && other.loggedRevision === undefined;
      return isNew ? { ...other, loggedRevision } : other;
    });
    return otherNodes.every((other) => before.includes(other))
      ? receipt
      : { ...receipt, otherNodes };
  }

  /** Returns the receipt of the restore that started a lineage, and its path, or null. */
  async read(lineage: string | null) {
    const existing = lineage === null ? null : await readReceipt(this.#deps.stateDir, lineage);
    if (existing === null) return null;
    // A slow member may have stored its last writes only after the new cluster started.
    const isConcluded = existing.after.clusterId !== null;
    const receipt = await this.#withBackupEnd(await this.#withOtherEnds(existing));
    if (isConcluded && receipt !== existing) await this.#write(receipt);
    return { receipt, path: receiptPath(this.#deps.stateDir, receipt.after.lineage) };
  }

  /** S30: other members may have kept quorum, and stored writes that this node's data lacks. */
  async #withBackupEnd(receipt: RestoreReceipt): Promise<RestoreReceipt> {
    const { kind, source, before, leftBehind } = receipt;
    if (before.lineage === null || (kind !== 'goBack' && kind !== 'rebuild')) return receipt;
    // The receipt then says that the end of the backup is unknown.
    const backedUpTo = (await this.#deps.backedUpTo?.(before.lineage).catch(() => null)) ?? null;
    if (backedUpTo === null || backedUpTo <= (receipt.backedUpTo ?? 0)) return receipt;
    const to = Math.max(backedUpTo, receipt.lastRevision ?? 0, leftBehind?.to ?? 0);
    const discarded = leftBehind ?? { from: (source.revision ?? to) + 1 };
    const isKnown = leftBehind !== null || (kind === 'goBack' && source.lineage === before.lineage);
    const hasRange = isKnown && receipt.copy === undefined && discarded.from <= to;
    const range = hasRange ? { from: discarded.from, to } : leftBehind;
    const isComparable = range !== null && !(await this.#isUndone(receipt));
    return { ...receipt, backedUpTo, lastRevision: to, leftBehind: isComparable ? range : null };
  }

  /** Only the node that chose the restore point has the warning. */
  async #isUndone({ warnings, source, leftBehind }: RestoreReceipt): Promise<boolean> {
    if (undoneBy(warnings) !== null) return true;
    if (leftBehind !== null) return false;
    return (await this.#deps.isUndone?.(source.name).catch(() => true)) ?? false;
  }

  async #write(receipt: RestoreReceipt): Promise<void> {
    const { stateDir, onProblem } = this.#deps;
    await writeReceipt(stateDir, receipt).catch((error) =>
      onProblem(`Cannot write the restore receipt: ${textOf(error)}.`),
    );
  }

  #now(): string {
    return utcSeconds(this.#deps.clock.wallTime().getTime());
  }
}
