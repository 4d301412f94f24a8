import type { RevisionRange } from '../../../machines/recovery/rank-sources.ts';
import type { RestoreReceipt } from '../../backup/restore/receipt.ts';
import { linesOf, type Row } from '../snapshot/render.ts';

/** Formats a receipt. `path` is its file on the node that received the request. */
export function renderReceipt(receipt: RestoreReceipt, path: string): string {
  const { source, before, after, movedAside, node } = receipt;
  const of = source.revision === null ? '' : ` (revision ${source.revision})`;
  const rows: readonly Row[] = [
    ['kept', `${source.name}${of}`],
    ['left behind', leftBehindInWords(receipt)],
    ['', securedInWords(receipt)],
    ['lineage before', before.lineage ?? 'not known'],
    ['lineage now', `${after.lineage}, cluster ${after.clusterId ?? 'not known'}`],
    ['moved aside', movedAside.length === 0 ? `nothing on ${node}` : movedAside.join(', ')],
    ['', 'the other nodes keep theirs beside their data likewise'],
    ['receipt', `${path} on ${node}`],
    ...(receipt.warnings ?? []).map((warning): Row => ['WARNING', warning]),
  ];
  return linesOf(rows);
}

function securedInWords({ freshSnapshot, kind, copy }: RestoreReceipt): string {
  if (copy !== undefined) return 'nothing was written after that';
  const rest = 'what was written after that one is only in what was moved aside';
  if (freshSnapshot !== null) return `it is in ${freshSnapshot}; ${rest}`;
  return kind === 'goBack'
    ? `it is in the newest snapshot of the lineage before (see "e2d snapshot list"); ${rest}`
    : 'no snapshot was taken of it';
}

/**
 * Describes the discarded writes. If none are known, it does not claim that there were none,
 * because the content of lost disks is unknown.
 */
function leftBehindInWords({ source, before, leftBehind, copy }: RestoreReceipt): string {
  if (copy !== undefined) return `the history of the keys, to revision ${copy.ofRevision}`;
  if (leftBehind !== null) return formatRevisionRange(leftBehind);
  const isOfOther = source.lineage !== null && source.lineage !== before.lineage;
  return isOfOther && before.lineage !== null
    ? `all of lineage ${before.lineage}`
    : 'what was written after it, if anything was';
}

/** Formats a range such as `revisions 891 to 900 (10)`. */
export function formatRevisionRange({ from, to }: RevisionRange): string {
  return from === to ? `revision ${from}` : `revisions ${from} to ${to} (${to - from + 1})`;
}
