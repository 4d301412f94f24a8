import { reportedTestOutcome } from '../../../machines/backup/defects.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import type { RestoreTestRecord } from '../../../machines/backup/snapshot-record.ts';
import { sanitizeLines } from '../../base/errors/sanitize.ts';
import type { Listing } from '../../cluster/backup/listing/read-catalogue.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { ownerLines } from './render-owners.ts';

const header = [
  'ID',
  'TAKEN',
  'AGE',
  'REVISION',
  'SIZE',
  'LINEAGE',
  'ETCD',
  'TESTED',
  'ENCRYPTED',
  'TRIGGER',
];

/** Columns to drop on a narrow terminal. TAKEN goes first, because the ID includes the time. */
const droppableColumns = ['TAKEN', 'TRIGGER', 'ENCRYPTED', 'ETCD', 'LINEAGE', 'REVISION'];

/** An encryption key that the command lacks, and the snapshots that need it. */
interface MissingKey {
  readonly keyId: string;
  readonly snapshots: readonly string[];
}

interface ListContext {
  readonly place: string;
  readonly nowMs: number;
  readonly missingKeys?: readonly MissingKey[];
}

export function missingKeysOf(
  entries: readonly SnapshotEntry[],
  keys: readonly { readonly id: string }[],
): readonly MissingKey[] {
  const byKey = new Map<string, string[]>();
  for (const entry of entries) {
    const keyId = entry.kind === 'e2d' ? entry.record.encryptionKeyId : null;
    if (keyId === null || keys.some(({ id }) => id === keyId)) continue;
    byKey.set(keyId, [...(byKey.get(keyId) ?? []), entry.id]);
  }
  return [...byKey].map(([keyId, snapshots]) => ({ keyId, snapshots }));
}

/** Renders the snapshots as a table. `place` names the backup store if there are none. */
export function renderSnapshots(
  { entries, unknown, unfinished }: Pick<Listing, 'entries' | 'unknown' | 'unfinished'>,
  { place, nowMs, missingKeys = [] }: ListContext,
): string {
  const unreadable = new Set(missingKeys.flatMap(({ snapshots }) => snapshots));
  const lines =
    entries.length === 0
      ? [
          unknown.length > 0
            ? `No snapshot in ${place} can be read.`
            : `There are no snapshots in ${place}.`,
        ]
      : table(
          header,
          entries.map((entry) => row(entry, nowMs, unreadable.has(entry.id))),
          droppableColumns,
        );
  for (const line of ownerLines(entries)) lines.push(line);
  for (const { keyId, snapshots } of missingKeys) {
    const counted = snapshots.length === 1 ? 'One snapshot' : `${snapshots.length} snapshots`;
    lines.push(
      '',
      `${counted} cannot be restored without the missing key ${keyId}.`,
      'Pass it with --snapshot-decryption-key-file.',
    );
  }
  if (unfinished.length > 0) {
    const counted = unfinished.length === 1 ? 'One upload is' : `${unfinished.length} uploads are`;
    lines.push('', `${counted} not finished: ${unfinished.map(({ id }) => id).join(', ')}.`);
  }
  return sanitizeLines(`${lines.join('\n')}\n`);
}

function row(entry: SnapshotEntry, nowMs: number, lacksKey: boolean): readonly string[] {
  const { id, takenAt, storedBytes } = entry;
  const common = [id, takenAt, formatAge(nowMs - Date.parse(takenAt))];
  const size = formatSize(storedBytes);
  if (entry.kind === 'e2d') {
    const { revision, lineage, etcdVersion, encryptionKeyId, trigger } = entry.record;
    // A passed restore test would suggest that the snapshot can still be restored.
    const hasFailed = entry.proof !== null && reportedTestOutcome(entry.proof) === 'failed';
    const restoreTest =
      lacksKey && !hasFailed ? 'KEY MISSING' : describeRestoreTest(entry.proof, nowMs);
    const encrypted = encryptionKeyId === null ? 'no' : 'yes';
    return [...common, `${revision}`, size, lineage, etcdVersion, restoreTest, encrypted, trigger];
  }
  const etcd = entry.kind === 'etcd-manager' ? entry.etcdVersion : '?';
  const origin = entry.kind === 'etcd-manager' ? 'etcd-manager' : 'original e2d';
  return [...common, '?', size, '?', etcd, '-', '?', `(${origin})`];
}

function describeRestoreTest(restoreTest: RestoreTestRecord | null, nowMs: number): string {
  if (restoreTest === null) return '-';
  const age = `${formatAge(nowMs - Date.parse(restoreTest.provenAt))} ago`;
  return { proven: age, inconclusive: `inconclusive ${age}`, failed: `FAILED ${age}` }[
    reportedTestOutcome(restoreTest)
  ];
}
