import { describe, expect, test } from 'vitest';
import type { ClusterRecord } from '../../../../machines/facts.ts';
import {
  ancestorsBefore,
  ancestorsOf,
  areRelatedLineages,
  descentOf,
  mayConflict,
} from '../../../../machines/lifecycle/ancestry.ts';
import { isRebuiltFrom } from '../../../../machines/lifecycle/decide-restore.ts';
import type { LineageParent } from '../../../../machines/lineage-facts.ts';

const first: ClusterRecord = { lineage: 'l1', requiredSize: 3 };

type Restore = Partial<LineageParent> & {
  /** The cluster whose snapshot is restored. */
  readonly from: ClusterRecord;
  /** The nodes' record of the cluster that is being replaced. */
  readonly beside?: ClusterRecord;
};

function restored(lineage: string, { from, beside, ...more }: Restore): ClusterRecord {
  const parent = { lineage: from.lineage, snapshotId: 's', revision: 9, ...more };
  const ancestors = ancestorsBefore(parent, from, beside ?? null);
  return { lineage, requiredSize: 3, parent, ancestors };
}

const second = restored('l2', { from: first, replaces: 'l1' });
const third = restored('l3', { from: second });
const fourth = restored('l4', { from: third, replaces: 'l3' });

const isSuccessorOf = (lineage: string, record: ClusterRecord) =>
  isRebuiltFrom({ lineage, clusterId: `of-${lineage}` }, { clusterId: 'now', record });

describe('S15: a cluster that was restored repeatedly', () => {
  test('lists all its ancestors, and which of them were discarded', () => {
    expect(ancestorsOf(fourth)).toEqual([
      { lineage: 'l3', isGivenUp: true },
      { lineage: 'l2' },
      { lineage: 'l1', isGivenUp: true },
    ]);
  });

  test('is recognised as the successor by a node that missed every restore', () => {
    for (const lineage of ['l1', 'l2', 'l3']) expect(isSuccessorOf(lineage, fourth)).toBe(true);
    expect(isSuccessorOf('l9', fourth)).toBe(false);
  });

  test('knows ancestors that are newer than the restored snapshot', () => {
    const rolledBack = restored('l5', { from: first, beside: second, replaces: 'l2' });
    expect(isSuccessorOf('l2', rolledBack)).toBe(true);
    const again = restored('l6', { from: first, beside: rolledBack, replaces: 'l5' });
    expect(isSuccessorOf('l2', again)).toBe(true);
  });

  test('is related to each ancestor in gossip, in both directions', () => {
    const now = descentOf(fourth);
    for (const record of [first, second, third]) {
      expect(areRelatedLineages(now, descentOf(record))).toBe(true);
      expect(areRelatedLineages(descentOf(record), now)).toBe(true);
    }
    expect(areRelatedLineages(now, { lineage: 'l9' })).toBe(false);
    expect(areRelatedLineages(now, { lineage: null })).toBe(false);
  });

  test('keeps a bounded list of ancestors', () => {
    let latest = first;
    for (let at = 2; at < 40; at += 1) {
      latest = restored(`l${at}`, { from: latest, replaces: latest.lineage });
    }
    expect(ancestorsOf(latest)).toHaveLength(8);
    expect(descentOf(latest).kin).toHaveLength(4);
  });

  test('has no ancestors if it is a manually restored copy', () => {
    const copy = restored('drill', { from: second, isByHand: true });
    expect(ancestorsOf(copy)).toEqual([]);
    for (const lineage of ['l1', 'l2']) expect(isSuccessorOf(lineage, copy)).toBe(false);
  });
});

describe('S15: two clusters that replaced the same cluster', () => {
  const one = restored('l2', { from: first, replaces: 'l1' });
  const two = restored('l5', { from: first, replaces: 'l1' });
  const seesAsSuccessor = (own: ClusterRecord, lineage: string | null, record: ClusterRecord) =>
    isRebuiltFrom({ ...own, lineage, clusterId: null }, { clusterId: 'now', record });

  test('each see the other as a rival', () => {
    expect(seesAsSuccessor(one, 'l2', two)).toBe(true);
    expect(seesAsSuccessor(two, 'l5', one)).toBe(true);
    const [a, b] = [descentOf(one), descentOf(two)];
    expect(areRelatedLineages(a, b)).toBe(false);
    expect(mayConflict(a, b)).toBe(true);
  });

  test('are not rivals if both are manually restored copies', () => {
    const copies = ['l2', 'l5'].map((name) => restored(name, { from: first, isByHand: true }));
    const [a, b] = copies.map(descentOf);
    expect(a && b && mayConflict(a, b)).toBe(false);
  });

  test('do not include a just-restored cluster that still has the old record', () => {
    expect(seesAsSuccessor(one, null, one)).toBe(false);
  });
});
