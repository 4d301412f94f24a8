import { undoneBy } from '../../../machines/backup/graph/rollbacks.ts';
import type { RevisionRange } from '../../../machines/recovery/rank-sources.ts';
import { e2dCommand, endOfHistory } from '../../../machines/suggested-command.ts';
import { describeVerification } from '../../cluster/restore/describe-verification.ts';
import type { RestoreReceipt } from '../../cluster/restore/receipt.ts';
import { linesOf, type Row } from '../snapshot/render.ts';

/** Formats a receipt. `path` is its file on the node that received the request. */
export function renderReceipt(receipt: RestoreReceipt, path: string): string {
  const { source, before, after, movedAside, node } = receipt;
  const kept =
    source.revision === null
      ? source.name
      : `all writes up to revision ${source.revision} (source: ${source.name})`;
  // Both histories use the same revision numbers, so a range would understate the loss.
  const event = undoneBy(receipt.warnings);
  const rows: readonly Row[] = [
    ['kept', event ? `${kept}, of the history that a ${event} discarded` : kept],
    ...keyCountRows(receipt.keys),
    ['digest', describeVerification(receipt.verifiedRevision ?? null, source.revision)],
    ['discarded', event ? `all writes since that ${event}` : describeDiscarded(receipt)],
    ...describeSafetySnapshot(receipt).map((line): Row => ['', line]),
    ...undoRows(receipt),
    ['old lineage', before.lineage ?? 'unknown'],
    ['new lineage', `${after.lineage}, cluster ${after.clusterId ?? 'unknown'}`],
    ['moved aside', movedAside.length === 0 ? `nothing on ${node}` : movedAside.join(', ')],
    ['', 'on other nodes, any old data is moved aside in the same way'],
    ['receipt', `${path} on ${node}`],
    ...(receipt.warnings ?? []).map((warning): Row => ['WARNING', warning]),
  ];
  return linesOf(rows);
}

export function keyCountRows(keys: number | null = null): readonly Row[] {
  return keys === null ? [] : [['keys', String(keys)]];
}

function describeSafetySnapshot(receipt: RestoreReceipt): string[] {
  const { freshSnapshot, kind, copy } = receipt;
  if (copy !== undefined) return ['no writes were lost'];
  const rest = describeLaterWrites(receipt);
  if (freshSnapshot !== null)
    return [`the discarded data is saved in snapshot ${freshSnapshot}`, ...rest];
  if (kind === 'rebuild')
    return ['no safety snapshot was taken, because the cluster had no quorum'];
  return kind === 'goBack'
    ? [
        `the discarded data is in the old lineage's newest snapshot (see "e2d snapshot list")`,
        ...rest,
      ]
    : ['no safety snapshot was taken'];
}

/** S30: says whether the writes after the safety snapshot are in the backup too. */
function describeLaterWrites(receipt: RestoreReceipt): string[] {
  const { node, backedUpTo, lastRevision = 0, loggedRevision } = receipt;
  const aside = 'only in the data that was moved aside';
  if (backedUpTo === undefined) return [`any writes after that snapshot may be ${aside}`];
  const after = (from: number, to: number) => formatRevisionRange({ from: from + 1, to });
  const known = Math.max(backedUpTo, lastRevision);
  const lines =
    known > backedUpTo ? [`not backed up, and ${aside}: ${after(backedUpTo, known)}`] : [];
  if (loggedRevision === undefined) {
    lines.push(`the backup ends at revision ${backedUpTo}; any later writes may be ${aside}`);
  } else if (loggedRevision > known) {
    const range = after(known, loggedRevision);
    lines.push(
      `not backed up, and perhaps never acknowledged: ${range}, in the old WAL of ${node}`,
    );
  } else if (known === backedUpTo) {
    lines.push(`the backup has every write that reached ${node}, and ends at revision ${known}`);
  }
  return [...lines, ...describeOtherNodes(receipt, backedUpTo)];
}

/** The other members may have kept quorum after this one stopped, and failed to upload. */
function describeOtherNodes({ otherNodes }: RestoreReceipt, backedUpTo: number): string[] {
  if (otherNodes === undefined)
    return ['other members may have later writes: read their receipts before deleting data'];
  return otherNodes.map(({ node, loggedRevision }) => {
    if (typeof loggedRevision !== 'number')
      return `${node} may have later writes: read its receipt before deleting data`;
    if (loggedRevision <= backedUpTo) return `the backup has every write that reached ${node}`;
    const range = formatRevisionRange({ from: backedUpTo + 1, to: loggedRevision });
    return `not backed up, and perhaps never acknowledged: ${range}, in what ${node} moved aside`;
  });
}

/** The snapshot alone lacks the writes that etcd accepted until it stopped. */
function undoRows({ freshSnapshot, copy }: RestoreReceipt): readonly Row[] {
  if (freshSnapshot === null || copy !== undefined) return [];
  return [['to reverse', e2dCommand('restore', endOfHistory(freshSnapshot))]];
}

/**
 * Describes the discarded writes. If none are known, it does not claim that there were none,
 * because the content of lost disks is unknown.
 */
function describeDiscarded({ source, before, leftBehind, copy }: RestoreReceipt): string {
  if (copy !== undefined) return `the key history up to revision ${copy.ofRevision}`;
  if (leftBehind !== null) return formatRevisionRange(leftBehind);
  const isOtherLineage = source.lineage !== null && source.lineage !== before.lineage;
  return isOtherLineage && before.lineage !== null
    ? `all data of lineage ${before.lineage}`
    : 'any later writes (number unknown)';
}

/** Formats a range such as `revisions 891 to 900 (10 in total)`. */
export function formatRevisionRange({ from, to }: RevisionRange): string {
  return from === to
    ? `revision ${from}`
    : `revisions ${from} to ${to} (${to - from + 1} in total)`;
}
