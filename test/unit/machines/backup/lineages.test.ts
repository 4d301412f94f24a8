import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { currentLineage, lineagesSince, takenOver } from '../../../../machines/backup/lineages.ts';
import { leftAt } from '../../../../machines/backup/moment.ts';
import { jumpsBeyond, leftBehindBy, revisionJump } from '../../../../machines/backup/past.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import type { PinnedSnapshot } from '../../../../machines/facts.ts';
import {
  buildEntry,
  etcdManagerEntry,
  HOUR_MS,
  NOW_MS,
  singleEntry,
} from '../../backup/catalogue/build-entries.ts';

interface Taken {
  readonly lineage: string;
  readonly revision: number;
  /** Restored from this lineage, at this revision. */
  readonly from?: readonly [lineage: string | null, revision: number];
  /** The lineage that an operator gave up for it. */
  readonly replaces?: string;
  /** Hours after the first. */
  readonly hour?: number;
}

function take({ lineage, revision, from, replaces, hour = 0 }: Taken) {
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

const oak1 = take({ lineage: 'oak', revision: 10, hour: 0 });
const oak2 = take({ lineage: 'oak', revision: 20, hour: 1 });
const oakLost = take({ lineage: 'oak', revision: 30, hour: 2 });
const elm = take({ lineage: 'elm', revision: 1020, from: ['oak', 20], hour: 3 });
const ash = take({ lineage: 'ash', revision: 2020, from: ['elm', 1020], hour: 4 });
const yew = take({ lineage: 'yew', revision: 1010, from: ['oak', 10], hour: 5 });
const fir = take({ lineage: 'fir', revision: 9 });

/** The lineage and the ids that come into question, or the leaves between which to choose. */
function outcome(entries: readonly SnapshotEntry[], known: string | null = null) {
  const current = currentLineage(entries, known);
  if (current.kind === 'ambiguous') return { leaves: current.leaves };
  return { lineage: current.lineage, order: current.order.map(({ entry }) => entry) };
}

describe('with nothing known of the cluster', () => {
  test('an empty store has nothing', () => {
    expect(outcome([])).toEqual({ lineage: null, order: [] });
  });

  test('the only lineage is the one, the one with the most in it first', () => {
    const clockWentBack = take({ lineage: 'oak', revision: 40, hour: -5 });
    const order = [clockWentBack, oak2, oak1];
    expect(outcome([oak1, clockWentBack, oak2])).toEqual({ lineage: 'oak', order });
  });

  test('of a chain it is the end, and back to the point of each restore', () => {
    const entries = [oak1, oak2, elm, ash];
    expect(outcome(entries)).toEqual({ lineage: 'ash', order: [ash, elm, oak2, oak1] });
  });

  test('an end whose beginning is no longer in the store is as good', () => {
    expect(outcome([ash])).toEqual({ lineage: 'ash', order: [ash] });
  });

  test.each([
    ['a fork', [oak1, oak2, elm, yew], ['elm', 'yew']],
    ['unrelated lineages', [oak1, fir], ['fir', 'oak']],
    ['lineages whose link is lost', [oak1, ash], ['ash', 'oak']],
    [
      'a circle',
      [
        take({ lineage: 'a', revision: 1, from: ['b', 1] }),
        take({ lineage: 'b', revision: 1, from: ['a', 1] }),
      ],
      ['a', 'b'],
    ],
    [
      'a circle beside a chain',
      [
        take({ lineage: 'a', revision: 1, from: ['b', 1] }),
        take({ lineage: 'b', revision: 1, from: ['a', 1] }),
        oak1,
      ],
      ['a', 'b', 'oak'],
    ],
    [
      'a cluster that lived on beside its restored copy, whatever the clocks say',
      [oak1, oak2, take({ lineage: 'oak', revision: 21, hour: -9 }), elm],
      ['elm', 'oak'],
    ],
  ])('%s is ambiguous', (_, entries, leaves) => {
    expect(outcome(entries)).toEqual({ leaves });
  });

  test('what an operator gave up is over, whatever it had written', () => {
    const back = take({ lineage: 'elm', revision: 1010, from: ['oak', 10], replaces: 'oak' });
    expect(outcome([oak1, oak2, back])).toEqual({ lineage: 'elm', order: [back, oak1] });
    const undone = take({ lineage: 'ash', revision: 1020, from: ['oak', 20], replaces: 'elm' });
    const order = [undone, oak2, oak1];
    expect(outcome([oak1, oak2, back, undone])).toEqual({ lineage: 'ash', order });
  });
});

describe('what a cluster left behind when it was restored from an older snapshot', () => {
  const older = buildEntry({ lineage: 'oak', revision: 10, suffix: 'aaaaa1' });
  const newer = buildEntry({ lineage: 'oak', revision: 20, suffix: 'aaaaa2' });
  const later = buildEntry({ lineage: 'oak', revision: 30, suffix: 'aaaaa3' });
  const alone = { revision: 10, isNamed: false };
  const restoredFrom = (leftBehind: Pick<PinnedSnapshot, 'leftBehind'>) => {
    const parent = { lineage: 'oak', snapshotId: older.id, revision: 10, ...leftBehind };
    return buildEntry({ lineage: 'elm', revision: 1010, parent });
  };

  test('is over, and what comes later shows that the other cluster lives on', () => {
    const back = restoredFrom(leftBehindBy(older, [older, newer], alone));
    const order = [back, older];
    expect(outcome([older, newer, back])).toEqual({ lineage: 'elm', order });
    expect(outcome([older, back])).toEqual({ lineage: 'elm', order });
    expect(outcome([older, newer, later, back])).toEqual({ leaves: ['elm', 'oak'] });
  });

  test('is nothing where the newest was chosen: one more makes two histories', () => {
    expect(leftBehindBy(older, [older], alone)).toEqual({});
    const copy = restoredFrom({});
    expect(outcome([older, copy])).toEqual({ lineage: 'elm', order: [copy, older] });
    expect(outcome([older, newer, copy])).toEqual({ leaves: ['elm', 'oak'] });
  });

  test('is what an operator did not want, though no snapshot has it', () => {
    const chosen = { revision: 10, isNamed: true };
    expect(leftBehindBy(older, [older], chosen)).toEqual({ leftBehind: 'aaaaa1' });
  });

  test('is nothing where changes after the older one led further', () => {
    const further = { revision: 25, isNamed: false };
    expect(leftBehindBy(older, [older, newer], further)).toEqual({});
    const parent = { lineage: 'oak', snapshotId: older.id, revision: 25 };
    const heir = buildEntry({ lineage: 'elm', revision: 1025, parent });
    const order = [heir, newer, older];
    expect(outcome([older, newer, heir])).toEqual({ lineage: 'elm', order });
    expect(outcome([older, newer, later, heir])).toEqual({ leaves: ['elm', 'oak'] });
  });

  test('does not hide that changes were stored since: the other cluster lives on', () => {
    const parent = { lineage: 'oak', snapshotId: older.id, revision: 15 };
    const drill = buildEntry({ lineage: 'elm', revision: 1015, parent });
    const livesOn = { ...older, changesUpTo: 16 };
    expect(outcome([older, drill])).toMatchObject({ lineage: 'elm' });
    expect([...takenOver([older, drill])]).toEqual([[older, 15]]);
    expect(outcome([livesOn, drill])).toEqual({ leaves: ['elm', 'oak'] });
    expect(lineagesSince([livesOn, drill], 'oak')).toEqual(['oak']);
    expect(leftAt(livesOn, { entries: [livesOn, drill], restored: null })).toBeNull();
    const ordered = { ...parent, leftBehind: 'aaaaa1' };
    expect([...takenOver([older, buildEntry({ ...drill.record, parent: ordered })])]).toEqual([]);
  });

  test('is nothing for a snapshot that tells no lineage', () => {
    expect(leftBehindBy(singleEntry, [older, newer, singleEntry], alone)).toEqual({});
  });
});

describe('with the lineage known', () => {
  test('a fork, or an unrelated lineage, is no question', () => {
    const entries = [oak1, oak2, elm, yew, fir];
    expect(outcome(entries, 'elm')).toEqual({ lineage: 'elm', order: [elm, oak2, oak1] });
    expect(outcome(entries, 'yew')).toEqual({ lineage: 'yew', order: [yew, oak1] });
    expect(outcome(entries, 'oak')).toEqual({ lineage: 'oak', order: [oak2, oak1] });
  });

  test('one that took up where it ended may be a drill, or the cluster that went on', () => {
    expect(lineagesSince([oak1, oak2, elm, yew], 'oak')).toEqual(['oak', 'elm']);
    expect(lineagesSince([oak1, oak2, elm, ash], 'oak')).toEqual(['oak', 'elm', 'ash']);
    expect(lineagesSince([oak1, oak2, oakLost, elm, ash], 'oak')).toEqual(['oak']);
    expect(lineagesSince([oak1, oak2, elm, ash], 'elm')).toEqual(['elm', 'ash']);
  });

  test('one that was restored by hand takes the place of none by itself', () => {
    const parent = { lineage: 'oak', snapshotId: oak2.id, revision: 20, isByHand: true } as const;
    const drill = buildEntry({ lineage: 'elm', revision: 1020, parent });
    expect(lineagesSince([oak1, oak2, drill], 'oak')).toEqual(['oak']);
    expect(outcome([oak1, oak2, drill])).toEqual({ leaves: ['elm', 'oak'] });
  });

  test('what an operator gave it up for counts, though this node was away then', () => {
    const back = take({ lineage: 'elm', revision: 1010, from: ['oak', 10], replaces: 'oak' });
    const undone = take({ lineage: 'ash', revision: 1020, from: ['oak', 20], replaces: 'elm' });
    const order = [undone, oak2, oak1];
    expect(outcome([oak1, oak2, back, undone], 'oak')).toEqual({ lineage: 'ash', order });
  });

  test('nothing is taken of others when it has no snapshot itself', () => {
    expect(outcome([oak1, singleEntry], 'elm')).toEqual({ lineage: 'elm', order: [] });
  });
});

describe('snapshots that do not tell their lineage', () => {
  test('are used, the latest first, where no other is', () => {
    const order = [singleEntry, etcdManagerEntry];
    expect(outcome([etcdManagerEntry, singleEntry])).toEqual({ lineage: null, order });
  });

  test('are not used beside one of e2d', () => {
    const fromSingle = take({ lineage: 'oak', revision: 10, from: [null, 0] });
    const entries = [etcdManagerEntry, singleEntry, fromSingle];
    expect(outcome(entries)).toEqual({ lineage: 'oak', order: [fromSingle] });
  });
});

test('every snapshot has a sentence that says why it is in question, or why not', () => {
  const entries = [oak1, oakLost, elm, yew, singleEntry];
  const current = currentLineage(entries, 'elm');
  if (current.kind === 'ambiguous') throw new Error('it is not ambiguous');
  const told = [...current.order, ...current.outside].map(({ entry, sentence }) => [
    entry,
    sentence,
  ]);
  expect(new Map(told as [SnapshotEntry, string][])).toEqual(
    new Map<SnapshotEntry, string>([
      [elm, "It is of lineage elm, this cluster's own."],
      [oak1, 'It is of lineage oak, which elm was restored from at revision 20.'],
      [oakLost, 'It is of lineage oak, from after the point that its successor was restored from.'],
      [yew, 'It is of lineage yew, which elm does not descend from.'],
      [singleEntry, 'It does not tell its lineage, and others in the store do.'],
    ]),
  );
});

test('each snapshot is either in question or not, and a choice never depends on their order', () => {
  const names = fc.constantFrom('a', 'b', 'c', 'd');
  const anyTaken = fc.record({
    lineage: names,
    revision: fc.integer({ min: 1, max: 50 }),
    hour: fc.integer({ min: 0, max: 40 }),
  });
  const parents = fc.dictionary(names, fc.tuple(names, fc.integer({ min: 1, max: 50 })));
  const property = fc.property(
    fc.uniqueArray(anyTaken, { selector: ({ revision }) => revision, maxLength: 12 }),
    parents,
    fc.option(names),
    (taken, from, known) => {
      const entries = taken.map((one) => {
        const parent = from[one.lineage];
        return take(parent === undefined ? one : { ...one, from: parent });
      });
      const current = currentLineage(entries, known);
      expect(outcome([...entries].reverse(), known)).toEqual(outcome(entries, known));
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
  fc.assert(property, { numRuns: 500 });
});

test('S5: a restore raises revisions beyond all that clients may have seen', () => {
  const jumpsOf = (revision: number, ...seen: number[]) => jumpsBeyond(seen, { revision }).jumps;
  expect(jumpsOf(19, 19, 500)).toBeUndefined();
  expect(jumpsOf(1_000_000_084, 19)).toBeUndefined();
  const jumps = jumpsOf(19, 19, 1_000_000_084) ?? 1;
  expect(19 + jumps * revisionJump).toBeGreaterThan(1_000_000_084);
  expect(jumpsBeyond([1_000_000_084], { revision: 19, jumps: 0 })).toEqual({ jumps: 0 });
});
