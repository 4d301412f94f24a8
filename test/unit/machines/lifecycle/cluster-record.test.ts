import { describe, expect, test } from 'vitest';
import {
  isForeignRecord,
  isOutdated,
  settledRecord,
} from '../../../../machines/lifecycle/cluster-record.ts';
import type { ClusterAffiliation } from '../../../../machines/lifecycle/foreign-nodes.ts';
import { peer } from '../../../support/builders.ts';

const ours: ClusterAffiliation = { clusterId: 'c1', lineage: 'l1' };
const peerOfLineage = (name: string, lineage: string, clusterId = 'c1') =>
  peer(name, { clusterId, lineage });
const isForeign = (lineage: string, peers: Parameters<typeof isForeignRecord>[2], own = ours) =>
  isForeignRecord({ lineage, requiredSize: 3 }, own, peers);

describe('S22: whether a cluster record is foreign', () => {
  test('it is foreign if no member remembers it', () => {
    expect(isForeign('l9', [])).toBe(true);
    expect(isForeign('l9', [peerOfLineage('b', 'l1'), peerOfLineage('c', 'l1')])).toBe(true);
    expect(isForeign('l1', [peerOfLineage('b', 'l1')])).toBe(false);
  });

  test('it still is if one member joined under that record', () => {
    expect(isForeign('l9', [peerOfLineage('b', 'l1'), peerOfLineage('c', 'l9')])).toBe(true);
  });

  test('it is not if enough peers remember it, so members do not overwrite each other', () => {
    expect(isForeign('l9', [peerOfLineage('b', 'l9')])).toBe(false);
    expect(isForeign('l9', [peerOfLineage('b', 'l9'), peerOfLineage('c', 'l9')])).toBe(false);
  });

  test('nodes of other clusters are not counted', () => {
    expect(isForeign('l9', [peerOfLineage('x', 'l9', 'c9'), peerOfLineage('y', 'l9', 'c9')])).toBe(
      true,
    );
  });

  test('a node that remembers no lineage accepts the current record', () => {
    expect(isForeign('l9', [peerOfLineage('x', 'l9')], { clusterId: null, lineage: null })).toBe(
      false,
    );
  });
});

describe('S22: whether a client wrote an old record back', () => {
  const known = { lineage: 'l1', edition: 7 };

  test('it is outdated if a later request is known', () => {
    expect(isOutdated({ lineage: 'l1', edition: 6 }, known)).toBe(true);
    expect(isOutdated({ lineage: 'l1' }, known)).toBe(true);
  });

  test('it did not if the edition is the same or newer', () => {
    expect(isOutdated(known, known)).toBe(false);
    expect(isOutdated({ lineage: 'l1', edition: 8 }, known)).toBe(false);
    expect(isOutdated({ lineage: 'l1' }, { lineage: 'l1' })).toBe(false);
  });

  test('editions of different lineages are not compared', () => {
    expect(isOutdated({ lineage: 'l2' }, known)).toBe(false);
  });
});

describe('S22: the record that a voter adopts when it settles', () => {
  const remembered = { lineage: 'l1', requiredSize: 3 };
  const other = { lineage: 'l9', requiredSize: 3 };
  const parent = { lineage: 'l1', snapshotId: 's1', revision: 9 };

  test('is not another cluster’s record', () => {
    expect(settledRecord({ remembered, standing: other }, ours, [])).toBe(remembered);
  });

  test('is not a record that predates the latest request', () => {
    const latest = { ...remembered, edition: 7 };
    const standing = { ...remembered, wantedSize: 1, edition: 6 };
    expect(settledRecord({ remembered: latest, standing }, ours, [])).toBe(latest);
  });

  test('is the record of the cluster that was restored from its own', () => {
    const standing = { ...other, parent };
    expect(settledRecord({ remembered, standing }, ours, [])).toBe(standing);
  });

  test('is the current record if the voter had no lineage', () => {
    const blank = { clusterId: 'c1', lineage: null };
    expect(settledRecord({ remembered, standing: other }, blank, [])).toBe(other);
  });
});
