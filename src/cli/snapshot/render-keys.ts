import { sanitize } from '../../base/errors/sanitize.ts';
import { type KeyChange, maxPauseMs } from '../../cluster/restore-keys/deletion.ts';
import { patchOf } from '../../cluster/restore-keys/existing-objects.ts';
import { inBatches } from '../../cluster/restore-keys/in-batches.ts';
import {
  type KeyRow,
  needsPatch,
  type SkipReason,
  type Verdict,
} from '../../cluster/restore-keys/key-plan.ts';
import type { KeySource } from '../../cluster/restore-keys/key-source.ts';
import { printableKey } from '../../cluster/restore-keys/selector.ts';
import { countOf } from '../output/amounts.ts';

const maxListedKeys = 20;
const rowsPerPiece = 500;

const skipTexts: Readonly<Record<SkipReason, string>> = {
  unchanged: 'the cluster has the same value',
  recreated: 'Kubernetes recreates or expires these objects',
  created: 'created by this action (to delete, pass --delete-created)',
  'created-object':
    'created by this action (if such objects are unwanted, delete them with kubectl)',
  'created-in-kubernetes':
    'created by this action under a prefix of Kubernetes, where e2d deletes nothing',
  reserved: 'e2d never restores its own keys',
  terminating: 'already marked for deletion at the restore point',
  exists:
    'the cluster has a different value (--overwrite replaces the values of all selected keys)',
  held: 'a client holds the key with a live lease, so it may be a lock',
  'lease-expired': 'the lease has expired (to restore without a lease, pass --include-expired)',
};

/** Returns the preview in pieces, because it can list millions of keys. */
export function renderPreview(
  rows: readonly KeyRow[],
  { listsAll }: { readonly listsAll: boolean },
): readonly string[] {
  const withAction = (action: Verdict['action']) =>
    rows.filter(({ verdict }) => verdict.action === action);
  const skipped = Object.entries(skipTexts).map(([reason, text]) => {
    const keys = rows.filter(
      ({ verdict }) => verdict.action === 'skip' && verdict.reason === reason,
    );
    const hasObjects = reason === 'unchanged' && keys.some(({ live }) => live?.object);
    const note = hasObjects ? ', apart from any status and UID, which stay' : '';
    return section('will skip', `: ${text}${note}`, keys, listsAll);
  });
  const warned = groupByMessage(rows, ({ verdict, warnings }) =>
    verdict.action === 'refuse' && !needsPatch({ verdict }) ? [] : warnings,
  );
  return [
    section('will create', '', withAction('create'), listsAll),
    section('will overwrite', '', withAction('overwrite'), listsAll),
    section('will delete', '', withAction('delete'), listsAll),
    skipped.flat(),
    [...warned].flatMap(([text, keys]) =>
      section('warning', aboutEach(text, keys), keys, listsAll),
    ),
    renderRefusals(rows.filter(needsPatch), 'needs a patch'),
    renderRefusals(
      rows.filter((row) => !needsPatch(row)),
      'cannot restore',
    ),
  ].flat();
}

/** Lists every refused key under its reason. */
export function renderRefusals(rows: readonly KeyRow[], label: string): string {
  const refused = groupByMessage(rows, ({ verdict }) =>
    verdict.action === 'refuse' ? [verdict.message] : [],
  );
  return [...refused]
    .flatMap(([text, keys]) => section(label, aboutEach(text, keys), keys, true))
    .join('');
}

/** A message speaks of one key. */
function aboutEach(message: string, rows: readonly KeyRow[]): string {
  return rows.length === 1 ? ` below. ${message}` : ` below. About each: ${message}`;
}

/** Returns the deletions before and after the one that the restore undoes. */
function otherDeletions({ deletion, ignored, values }: KeySource) {
  const { previous, end } = deletion ?? {};
  const isUndone = [...(previous?.keys ?? [])].every((key) => values.has(key));
  const isLater = end && ignored && ignored.seenMs - end.seenMs > maxPauseMs;
  return { earlier: isUndone ? undefined : previous?.start, later: isLater ? ignored : undefined };
}

export function renderSource(source: KeySource): string {
  const { revision, deletion } = source;
  const { entry } = source.plan;
  const lineage = entry.kind === 'e2d' ? ` of lineage ${entry.record.lineage}` : '';
  const point = `revision ${revision}${lineage}`;
  if (deletion === undefined) return line('restore point', point);
  const { start } = deletion;
  const { earlier, later } = otherDeletions(source);
  const describe = ({ seenMs, revision, key, isInGap }: KeyChange) =>
    isInGap
      ? `in a gap in the backup, before ${new Date(seenMs).toISOString()} (${printableKey(key)})`
      : `${new Date(seenMs).toISOString()} (revision ${revision}, ${printableKey(key)})`;
  return [
    line('restore point', `${point}, just before the ${later ? '' : 'most recent '}deletion`),
    line('deletion began', describe(start)),
    earlier === undefined
      ? ''
      : line(
          'deleted earlier',
          `${describe(earlier)}; to also undo that deletion, pass --at ${source.earlierPoint}`,
        ),
    later === undefined
      ? ''
      : line(
          'deleted later',
          `${describe(later)}; ignored as routine. To undo it instead, select only that key`,
        ),
  ].join('');
}

function laterChangeOf(verdict: Verdict | undefined): string {
  if (verdict?.action !== 'refuse' || verdict.laterChange === undefined) return '';
  const { kind, time, revision, likelyWriter } = verdict.laterChange;
  const by = likelyWriter === null ? '' : `, probably by ${sanitize(likelyWriter)}`;
  return `  (${kind === 'put' ? 'written' : 'deleted'} at ${time}, revision ${revision}${by})`;
}

function groupByMessage(rows: readonly KeyRow[], messagesOf: (row: KeyRow) => readonly string[]) {
  const groups = new Map<string, KeyRow[]>();
  for (const row of rows) {
    for (const message of messagesOf(row)) {
      if (!groups.has(message)) groups.set(message, []);
      groups.get(message)?.push(row);
    }
  }
  return groups;
}

export function section(
  label: string,
  text: string,
  rows: readonly { readonly key: string; readonly verdict?: Verdict }[],
  listsAll: boolean,
): string[] {
  if (rows.length === 0) return [];
  const limit = listsAll ? Infinity : maxListedKeys;
  const keys = Array.from(inBatches(rows.slice(0, limit), rowsPerPiece), (batch) =>
    batch.map(({ key, verdict }) => `  ${printableKey(key)}${laterChangeOf(verdict)}\n`).join(''),
  );
  const more =
    rows.length > limit ? `  and ${rows.length - limit} more; --dry-run lists all\n` : '';
  return [line(label, `${countOf(rows.length, 'key')}${text}`), ...keys, more];
}

export function line(label: string, text: string): string {
  return `${label.padEnd(16)} ${sanitize(text)}\n`;
}

/** Yields one JSON document in pieces, because it can have millions of keys. */
export function* renderJson(fields: object, rows: readonly KeyRow[]) {
  const [start, end] = ['{\n  "keys": [', '\n  ]\n}'];
  const withoutKeys = JSON.stringify({ ...fields, keys: [] }, null, 2);
  yield withoutKeys.slice(0, -']\n}'.length);
  let separator = '';
  for (const batch of inBatches(rows, rowsPerPiece)) {
    const keys = batch.map((row) => ({
      ...keyAsJson(row.key),
      ...row.verdict,
      command: patchOf(row),
      warnings: row.warnings,
    }));
    yield separator + JSON.stringify({ keys }, null, 2).slice(start.length, -end.length);
    separator = ',';
  }
  yield `${end}\n`;
}

export function sourceAsJson(source: KeySource) {
  const { revision, deletion } = source;
  const start = deletion?.start;
  const { entry } = source.plan;
  const { earlier, later } = otherDeletions(source);
  return {
    revision,
    lineage: entry.kind === 'e2d' ? entry.record.lineage : null,
    deletionBeganAt:
      start === undefined || start.isInGap ? null : new Date(start.seenMs).toISOString(),
    deletedInGap: deletion?.end.isInGap === true,
    deletedEarlier: earlier === undefined ? null : changeAsJson(earlier),
    deletedLater: later === undefined ? null : changeAsJson(later),
  };
}

function changeAsJson({ key, revision, seenMs }: KeyChange) {
  return { ...keyAsJson(key), revision, time: new Date(seenMs).toISOString() };
}

/** As in `log` and `diff`, `key` is in base64, because keys can be arbitrary bytes. */
export function keyAsJson(key: string) {
  const bytes = Buffer.from(key, 'latin1');
  return { key: bytes.toString('base64'), name: bytes.toString() };
}
