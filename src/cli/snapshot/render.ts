import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import type {
  RestoreTestRecord,
  SnapshotRecord,
} from '../../../machines/backup/snapshot-record.ts';
import { largest } from '../../../machines/plain-data.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { reportedRestoreTest } from '../../cluster/backup/reports/restore-test-status.ts';
import { formatAge, formatSize } from '../output/amounts.ts';

export interface SnapshotView {
  /** The location of the backup store. */
  readonly place: string;
  readonly nowMs: number;
  /** Whether an automatic restore would choose this snapshot, and why. */
  readonly chances: { readonly sentence: string };
  /** How far the changes after the snapshot reach. Null or absent if none are known. */
  readonly changes?: string | null;
}

export const testOutcomeNames = {
  proven: 'passed',
  inconclusive: 'inconclusive',
  failed: 'FAILED',
};

export type Row = readonly [name: string, value: string];

/** Renders everything known about one snapshot, one fact per line. */
export function renderSnapshot(entry: SnapshotEntry, view: SnapshotView): string {
  const { id, takenAt, storedBytes } = entry;
  const age = formatAge(view.nowMs - Date.parse(takenAt));
  const rows: Row[] = [
    ['id', id],
    ['backup store', view.place],
    [
      'taken',
      `${takenAt}, ${age} ago${entry.kind === 'e2d' ? `, ${describeTrigger(entry.record)}` : ''}`,
    ],
    ...(entry.kind === 'e2d' ? e2dRows(entry.record) : foreignRows(entry)),
    ['current size', `${storedBytes} bytes`],
    ...(view.changes ? [['changes', view.changes] as const] : []),
    [
      'restore test',
      entry.kind === 'e2d'
        ? describeRestoreTest(entry.proof, view.nowMs)
        : 'not recorded for this kind of snapshot',
    ],
    ['auto-restore', view.chances.sentence],
  ];
  return linesOf(rows);
}

/** Renders rows as lines with aligned values. */
export function linesOf(rows: readonly Row[]): string {
  const width = largest(rows.map(([name]) => name.length));
  return rows.map(([name, value]) => `${name.padEnd(width)}  ${sanitize(value)}\n`).join('');
}

const triggers: Readonly<Record<SnapshotRecord['trigger'], string>> = {
  interval: 'automatically',
  request: 'on request',
  'before-change': 'before a cluster change',
  'after-restore': 'after a restore',
};

function describeTrigger({ trigger, e2dVersion }: SnapshotRecord): string {
  return `${triggers[trigger]} (e2d ${e2dVersion})`;
}

function e2dRows(record: SnapshotRecord): Row[] {
  const { lineage, parent, revision, raftTerm, raftIndex, requiredSize, etcdVersion } = record;
  const { stored, content, compression, encryptionKeyId, digests, members } = record;
  const key = encryptionKeyId === null ? 'not encrypted' : `encrypted with key ${encryptionKeyId}`;
  return [
    ['lineage', lineage],
    ['parent', describeParent(parent)],
    ...(record.gossipLabel ? [['gossip label', record.gossipLabel] satisfies Row] : []),
    ['revision', `${revision} (raft term ${raftTerm}, index ${raftIndex})`],
    ['etcd', etcdVersion],
    ['cluster', `desired size ${requiredSize}`],
    ...members.map(
      ({ name, id, peerUrls, learner }, index): Row => [
        index === 0 ? 'members' : '',
        `${name} (${id}${learner ? ', learner' : ''}) ${peerUrls.join(' ')}`,
      ],
    ),
    ['content', `${content.sizeBytes} bytes (${formatSize(content.sizeBytes)})`],
    ['', `SHA-256 ${content.sha256}`],
    [
      'stored',
      `${stored.sizeBytes} bytes, ${compression === 'none' ? 'uncompressed' : compression}, ${key}`,
    ],
    ['', `SHA-256 ${stored.sha256}`],
    ['digest', digests === undefined ? 'none: it restores unverified' : 'recorded'],
  ];
}

function describeParent(parent: SnapshotRecord['parent']): string {
  if (parent === null) return 'none: this lineage was bootstrapped';
  const { lineage, snapshotId, revision } = parent;
  return `${lineage ?? 'unknown'}, restored from ${snapshotId} at revision ${revision}`;
}

function foreignRows(entry: Exclude<SnapshotEntry, { kind: 'e2d' }>): Row[] {
  return entry.kind === 'etcd-manager'
    ? [
        ['origin', 'etcd-manager; lineage, revision and hash are not recorded'],
        ['etcd', entry.etcdVersion],
      ]
    : [['origin', "the original e2d's single snapshot file, which e2d only reads"]];
}

function describeRestoreTest(restoreTest: RestoreTestRecord | null, nowMs: number): string {
  if (restoreTest === null) return 'none yet; the upload was verified';
  const { etcdVersion } = restoreTest;
  const { outcome, provenAt, sentence, rtoMs } = reportedRestoreTest('', restoreTest);
  const took = rtoMs === null ? '' : ` in ${(rtoMs / 1000).toFixed(1)} s`;
  const age = formatAge(nowMs - Date.parse(provenAt));
  return (
    `${testOutcomeNames[outcome]} ${age} ago (${provenAt}) with etcd ${etcdVersion}${took}: ` +
    `${sentence}`
  );
}
