import type { TakenSnapshot } from '../../../machines/backup/snapshot-facts.ts';
import { isOwnData, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type { BootstrapPlan, ClusterRecord, MemberStatus } from '../../../machines/facts.ts';
import type { Clock } from '../../clock/clock.ts';
import { textOf } from '../../errors/e2d-error.ts';
import { type RestoreReceipt, readReceipt, receiptPath, writeReceipt } from './receipt.ts';

export interface ReceiptManagerDeps {
  readonly stateDir: string;
  readonly clock: Pick<Clock, 'wallTime'>;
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
  async begin({ plan, node, nodeId, clusterId, secured, movedTo }: Installed): Promise<void> {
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
    const discarded = coordinator === nodeId ? this.#discardedRevisions : null;
    await this.#write({
      version: 1,
      kind,
      writtenAt: this.#now(),
      node,
      source: { name: isOwnData(id) ? `data of ${node}` : id, revision, lineage: null },
      before: { lineage: replaces ?? null, clusterId },
      after: { lineage, clusterId: null, revision: null },
      leftBehind: discarded && {
        ...discarded,
        to: Math.max(discarded.to, safetySnapshot?.revision ?? 0),
      },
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
    await this.#write({
      ...existing,
      writtenAt: this.#now(),
      source: { ...source, lineage: from },
      before: { ...before, lineage: before.lineage ?? from },
      after: { lineage, clusterId, revision },
    });
  }

  /** Returns the receipt of the restore that started a lineage, and its path, or null. */
  async read(lineage: string | null) {
    const receipt = lineage === null ? null : await readReceipt(this.#deps.stateDir, lineage);
    return receipt && { receipt, path: receiptPath(this.#deps.stateDir, receipt.after.lineage) };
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
