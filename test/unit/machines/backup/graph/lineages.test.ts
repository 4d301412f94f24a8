import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { currentLineage } from '../../../../../machines/backup/graph/current-lineage.ts';
import { lineagesSince, takeoverPoints } from '../../../../../machines/backup/graph/lineages.ts';
import { branchRevision } from '../../../../../machines/backup/point-in-time.ts';
import type { SnapshotEntry } from '../../../../../machines/backup/snapshot-entry.ts';
import {
  discardedByRestore,
  jumpsBeyond,
  revisionJump,
} from '../../../../../machines/backup/stored-lineage.ts';
import type { PinnedSnapshot } from '../../../../../machines/facts.ts';
import {
  buildEntry,
  etcdManagerEntry,
  HOUR_MS,
  NOW_MS,
  singleEntry,
} from '../../../cluster/backup/listing/build-entries.ts';

interface SnapshotSpec {
  readonly lineage: string;
  readonly revision: number;
  /** The lineage and revision that it was restored from. */
  readonly from?: readonly [lineage: string | null, revision: number];
  /** The lineage that an operator discarded in favour of this one. */
  readonly replaces?: string;
  /** Hours since the first snapshot. */
  readonly hour?: number;
}

function snapshotEntry({ lineage, revision, from, replaces, hour = 0 }: SnapshotSpec) {
  const [parentLineage = null, parentRevision = 0] = from ?? [];
  const parent =
    from === undefined
      ? null
      : {
          lineage: parentLineage,
          snapshotId: 'some',
          revision: parentRevision,
          ...(replaces === undefined ? {} : { replaces }),
        };
  return buildEntry({ lineage, revision, parent, takenAtMs: NOW_MS + hour * HOUR_MS });
}

const oak1 = snapshotEntry({ lineage: 'oak', revision: 10, hour: 0 });
const oak2 = snapshotEntry({ lineage: 'oak', revision: 20, hour: 1 });
const oakLost = snapshotEntry({ lineage: 'oak', revision: 30, hour: 2 });
const elm = snapshotEntry({ lineage: 'elm', revision: 1020, from: ['oak', 20], hour: 3 });
const ash = snapshotEntry({ lineage: 'ash', revision: 2020, from: ['elm', 1020], hour: 4 });
const yew = snapshotEntry({ lineage: 'yew', revision: 1010, from: ['oak', 10], hour: 5 });
const fir = snapshotEntry({ lineage: 'fir', revision: 9 });

/** Returns the current lineage and its candidate snapshots or, if it is ambiguous, the leaves. */
function selectLineage(entries: readonly SnapshotEntry[], known: string | null = null) {
  const current = currentLineage(entries, known);
  if (current.kind === 'ambiguous') return { leaves: current.leaves };
  return { lineage: current.lineage, order: current.order.map(({ entry }) => entry) };
}

describe('when the cluster’s lineage is unknown', () => {
  test('an empty backup store has no lineage', () => {
    expect(selectLineage([])).toEqual({ lineage: null, order: [] });
  });

  test('selects the only lineage, highest revision first', () => {
    const clockWentBack = snapshotEntry({ lineage: 'oak', revision: 40, hour: -5 });
    const order = [clockWentBack, oak2, oak1];
    expect(selectLineage([oak1, clockWentBack, oak2])).toEqual({ lineage: 'oak', order });
  });

  test('selects the last lineage of a chain, then its ancestors up to each restore point', () => {
    const entries = [oak1, oak2, elm, ash];
    expect(selectLineage(entries)).toEqual({ lineage: 'ash', order: [ash, elm, oak2, oak1] });
  });

  test('selects a lineage whose ancestors are no longer in the backup store', () => {
    expect(selectLineage([ash])).toEqual({ lineage: 'ash', order: [ash] });
  });

  test.each([
    ['a fork', [oak1, oak2, elm, yew], ['elm', 'yew']],
    ['unrelated lineages', [oak1, fir], ['fir', 'oak']],
    ['lineages whose link is lost', [oak1, ash], ['ash', 'oak']],
    [
      'a cycle',
      [
        snapshotEntry({ lineage: 'a', revision: 1, from: ['b', 1] }),
        snapshotEntry({ lineage: 'b', revision: 1, from: ['a', 1] }),
      ],
      ['a', 'b'],
    ],
    [
      'a cycle next to a chain',
      [
        snapshotEntry({ lineage: 'a', revision: 1, from: ['b', 1] }),
        snapshotEntry({ lineage: 'b', revision: 1, from: ['a', 1] }),
        oak1,
      ],
      ['a', 'b', 'oak'],
    ],
    [
      'a cluster that kept running alongside its restored copy, regardless of timestamps',
      [oak1, oak2, snapshotEntry({ lineage: 'oak', revision: 21, hour: -9 }), elm],
      ['elm', 'oak'],
    ],
  ])('%s is ambiguous', (_, entries, leaves) => {
    expect(selectLineage(entries)).toEqual({ leaves });
  });

  test('ignores a lineage that an operator discarded, even if it has later writes', () => {
    const rolledBack = snapshotEntry({
      lineage: 'elm',
      revision: 1010,
      from: ['oak', 10],
      replaces: 'oak',
    });
    expect(selectLineage([oak1, oak2, rolledBack])).toEqual({
      lineage: 'elm',
      order: [rolledBack, oak1],
    });
    const undone = snapshotEntry({
      lineage: 'ash',
      revision: 1020,
      from: ['oak', 20],
      replaces: 'elm',
    });
    const order = [undone, oak2, oak1];
    expect(selectLineage([oak1, oak2, rolledBack, undone])).toEqual({ lineage: 'ash', order });
  });
});

describe('the history discarded by restoring an older snapshot', () => {
  const older = buildEntry({ lineage: 'oak', revision: 10, suffix: 'aaaaa1' });
  const newer = buildEntry({ lineage: 'oak', revision: 20, suffix: 'aaaaa2' });
  const later = buildEntry({ lineage: 'oak', revision: 30, suffix: 'aaaaa3' });
  const automatic = { revision: 10, isNamed: false };
  const restoredFrom = (leftBehind: Pick<PinnedSnapshot, 'leftBehind'>) => {
    const parent = { lineage: 'oak', snapshotId: older.id, revision: 10, ...leftBehind };
    return buildEntry({ lineage: 'elm', revision: 1010, parent });
  };

  test('is ignored, but a later snapshot shows that the old cluster is still running', () => {
    const rolledBack = restoredFrom(discardedByRestore(older, [older, newer], automatic));
    const order = [rolledBack, older];
    expect(selectLineage([older, newer, rolledBack])).toEqual({ lineage: 'elm', order });
    expect(selectLineage([older, rolledBack])).toEqual({ lineage: 'elm', order });
    expect(selectLineage([older, newer, later, rolledBack])).toEqual({ leaves: ['elm', 'oak'] });
  });

  test('is empty if the newest snapshot was restored, so one more snapshot makes a fork', () => {
    expect(discardedByRestore(older, [older], automatic)).toEqual({});
    const copy = restoredFrom({});
    expect(selectLineage([older, copy])).toEqual({ lineage: 'elm', order: [copy, older] });
    expect(selectLineage([older, newer, copy])).toEqual({ leaves: ['elm', 'oak'] });
  });

  test('is recorded if an operator named the snapshot, even when there is no newer one', () => {
    const chosen = { revision: 10, isNamed: true };
    expect(discardedByRestore(older, [older], chosen)).toEqual({ leftBehind: 'aaaaa1' });
  });

  test('is empty if the change log of the older snapshot reached a higher revision', () => {
    const further = { revision: 25, isNamed: false };
    expect(discardedByRestore(older, [older, newer], further)).toEqual({});
    const parent = { lineage: 'oak', snapshotId: older.id, revision: 25 };
    const successor = buildEntry({ lineage: 'elm', revision: 1025, parent });
    const order = [successor, newer, older];
    expect(selectLineage([older, newer, successor])).toEqual({ lineage: 'elm', order });
    expect(selectLineage([older, newer, later, successor])).toEqual({ leaves: ['elm', 'oak'] });
  });

  test('does not hide later changes, which show that the old cluster is still running', () => {
    const parent = { lineage: 'oak', snapshotId: older.id, revision: 15 };
    const drill = buildEntry({ lineage: 'elm', revision: 1015, parent });
    const stillRunning = { ...older, changesUpTo: 16 };
    expect(selectLineage([older, drill])).toMatchObject({ lineage: 'elm' });
    expect([...takeoverPoints([older, drill])]).toEqual([[older, 15]]);
    expect(selectLineage([stillRunning, drill])).toEqual({ leaves: ['elm', 'oak'] });
    expect(lineagesSince([stillRunning, drill], 'oak')).toEqual(['oak']);
    expect(
      branchRevision(stillRunning, { entries: [stillRunning, drill], restored: null }),
    ).toBeNull();
    const requestedParent = { ...parent, leftBehind: 'aaaaa1' };
    expect([
      ...takeoverPoints([older, buildEntry({ ...drill.record, parent: requestedParent })]),
    ]).toEqual([]);
  });

  test('is empty for a snapshot without a lineage', () => {
    expect(discardedByRestore(singleEntry, [older, newer, singleEntry], automatic)).toEqual({});
  });
});

describe('when the cluster’s lineage is known', () => {
  test('a fork or an unrelated lineage is not ambiguous', () => {
    const entries = [oak1, oak2, elm, yew, fir];
    expect(selectLineage(entries, 'elm')).toEqual({ lineage: 'elm', order: [elm, oak2, oak1] });
    expect(selectLineage(entries, 'yew')).toEqual({ lineage: 'yew', order: [yew, oak1] });
    expect(selectLineage(entries, 'oak')).toEqual({ lineage: 'oak', order: [oak2, oak1] });
  });

  test('a lineage restored from its last snapshot may be a drill or its successor', () => {
    expect(lineagesSince([oak1, oak2, elm, yew], 'oak')).toEqual(['oak', 'elm']);
    expect(lineagesSince([oak1, oak2, elm, ash], 'oak')).toEqual(['oak', 'elm', 'ash']);
    expect(lineagesSince([oak1, oak2, oakLost, elm, ash], 'oak')).toEqual(['oak']);
    expect(lineagesSince([oak1, oak2, elm, ash], 'elm')).toEqual(['elm', 'ash']);
  });

  test('a manually restored lineage does not replace it automatically', () => {
    const parent = { lineage: 'oak', snapshotId: oak2.id, revision: 20, isByHand: true } as const;
    const drill = buildEntry({ lineage: 'elm', revision: 1020, parent });
    expect(lineagesSince([oak1, oak2, drill], 'oak')).toEqual(['oak']);
    expect(selectLineage([oak1, oak2, drill])).toEqual({ leaves: ['elm', 'oak'] });
  });

  test('follows an operator’s replacement of it, even if this node was offline at the time', () => {
    const rolledBack = snapshotEntry({
      lineage: 'elm',
      revision: 1010,
      from: ['oak', 10],
      replaces: 'oak',
    });
    const undone = snapshotEntry({
      lineage: 'ash',
      revision: 1020,
      from: ['oak', 20],
      replaces: 'elm',
    });
    const order = [undone, oak2, oak1];
    expect(selectLineage([oak1, oak2, rolledBack, undone], 'oak')).toEqual({
      lineage: 'ash',
      order,
    });
  });

  test('uses no snapshots of other lineages when it has none', () => {
    expect(selectLineage([oak1, singleEntry], 'elm')).toEqual({ lineage: 'elm', order: [] });
  });
});

describe('snapshots without a lineage', () => {
  test('are used, newest first, if there are no others', () => {
    const order = [singleEntry, etcdManagerEntry];
    expect(selectLineage([etcdManagerEntry, singleEntry])).toEqual({ lineage: null, order });
  });

  test('are not used if an e2d snapshot exists', () => {
    const fromSingle = snapshotEntry({ lineage: 'oak', revision: 10, from: [null, 0] });
    const entries = [etcdManagerEntry, singleEntry, fromSingle];
    expect(selectLineage(entries)).toEqual({ lineage: 'oak', order: [fromSingle] });
  });
});

test('gives the reason why each snapshot is or is not a candidate', () => {
  const entries = [oak1, oakLost, elm, yew, singleEntry];
  const current = currentLineage(entries, 'elm');
  if (current.kind === 'ambiguous') throw new Error('it is not ambiguous');
  const reasons = [...current.order, ...current.outside].map(({ entry, sentence }) => [
    entry,
    sentence,
  ]);
  expect(new Map(reasons as [SnapshotEntry, string][])).toEqual(
    new Map<SnapshotEntry, string>([
      [elm, "It belongs to this cluster's lineage elm."],
      [oak1, 'It belongs to lineage oak, from which lineage elm was restored at revision 20.'],
      [
        oakLost,
        'It belongs to lineage oak, but is newer than the point from which the next lineage ' +
          'was restored.',
      ],
      [yew, 'It belongs to lineage yew, which is not an ancestor of lineage elm.'],
      [singleEntry, 'It has no recorded lineage, unlike other snapshots in the backup store.'],
    ]),
  );
});

test('classifies each snapshot exactly once, regardless of input order', async () => {
  const names = fc.constantFrom('a', 'b', 'c', 'd');
  const anySpec = fc.record({
    lineage: names,
    revision: fc.integer({ min: 1, max: 50 }),
    hour: fc.integer({ min: 0, max: 40 }),
  });
  const parents = fc.dictionary(names, fc.tuple(names, fc.integer({ min: 1, max: 50 })));
  const property = fc.property(
    fc.uniqueArray(anySpec, { selector: ({ revision }) => revision, maxLength: 12 }),
    parents,
    fc.option(names),
    (specs, from, known) => {
      const entries = specs.map((one) => {
        const parent = from[one.lineage];
        return snapshotEntry(parent === undefined ? one : { ...one, from: parent });
      });
      const current = currentLineage(entries, known);
      expect(selectLineage([...entries].reverse(), known)).toEqual(selectLineage(entries, known));
      if (current.kind === 'ambiguous') {
        expect(known).toBeNull();
        expect(current.leaves.length).toBeGreaterThan(1);
        return;
      }
      const all = [...current.order, ...current.outside].map(({ entry }) => entry.id);
      expect(all.sort()).toEqual(entries.map(({ id }) => id).sort());
      if (known !== null && entries.length > 0) expect(current.lineage).toBe(known);
    },
  );
  await fc.assert(property, { numRuns: 500 });
});

test('S5: a restore raises the revision above any that clients may have seen', () => {
  const jumpsOf = (revision: number, ...seen: number[]) => jumpsBeyond(seen, { revision }).jumps;
  expect(jumpsOf(19, 19, 500)).toBeUndefined();
  expect(jumpsOf(1_000_000_084, 19)).toBeUndefined();
  const jumps = jumpsOf(19, 19, 1_000_000_084) ?? 1;
  expect(19 + jumps * revisionJump).toBeGreaterThan(1_000_000_084);
  expect(jumpsBeyond([1_000_000_084], { revision: 19, jumps: 0 })).toEqual({ jumps: 0 });
});
