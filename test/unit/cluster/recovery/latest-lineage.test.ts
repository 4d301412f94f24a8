import { describe, expect, test } from 'vitest';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { latestLineage } from '../../../../src/cluster/recovery/stored-sources.ts';
import { entry, record } from '../../cli/restore-example.ts';
import { degraded } from '../../cli/status-example.ts';

function taken(lineage: string, parent: SnapshotRecord['parent'] = null) {
  const id = `${record.id}-${lineage}`;
  return { ...entry, id, record: { ...record, id, lineage, parent } } as typeof entry;
}

const from = { lineage: 'l-1', snapshotId: `${record.id}-l-1`, revision: record.revision };
const first = taken('l-1');
const later = taken('l-2', from);
const requested = taken('l-2', { ...from, replaces: 'l-1' });
const successorOf = (lineage: string | null) => ({ clusterId: 'c2', lineage });

describe('S15: the latest lineage', () => {
  test.each([
    ['is that of the local data if no later one exists', null, [first], 'l-1', null],
    ['is the one that an operator restored', null, [first, requested], 'l-2', /later continued as/],
    [
      'is not guessed if another one continues from it',
      null,
      [first, later],
      null,
      /Cannot tell which of the lineages .* is the latest/,
    ],
    [
      'is that of the cluster that the machine joined later',
      successorOf(null),
      [first, later],
      'l-2',
      /later continued/,
    ],
    [
      'is that of nodes with later data',
      successorOf('l-2'),
      [],
      'l-2',
      /later continued as lineage l-2/,
    ],
    [
      'is unknown if none of its data is left',
      successorOf(null),
      [first],
      null,
      /belonged to cluster c2, which has no data/,
    ],
  ])('%s', (_, successor, entries, lineage, message) => {
    const latest = latestLineage({ ...degraded.cluster, successor }, entries);
    expect(latest.lineage).toBe(lineage);
    expect(latest.sentence ?? '').toMatch(message ?? /^$/);
  });
});
