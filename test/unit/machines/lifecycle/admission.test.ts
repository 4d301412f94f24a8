import { expect, test } from 'vitest';
import { decideAdmission } from '../../../../machines/lifecycle/admission.ts';
import { lifecycleFacts, member } from '../../../support/builders.ts';

const parent = { lineage: 'l1', snapshotId: 's1', revision: 9 };
const restored = { lineage: 'l2', requiredSize: 3, parent };

/** Decides for a node without data, next to a full cluster with this record. */
const decideNextTo = (record, backupLineage: string | null, store = 'snapshot') =>
  decideAdmission(
    lifecycleFacts({
      store,
      origin:
        backupLineage === null ? null : { requiredSize: 3, lineage: backupLineage, voters: [] },
    }),
    {
      kind: 'answers',
      clusterId: 'c2',
      members: [member('b'), member('c'), member('d')],
      answering: ['mb', 'mc', 'md'],
      record,
    },
  );

test.each([
  ['snapshot', 'l1'],
  ['ambiguous', null],
  ['inDoubt', null],
])('S28: a spare of a possible copy says how to get the original back (%s)', (store, lineage) => {
  expect(decideNextTo(restored, lineage, store)).toMatchObject({
    kind: 'wait',
    rule: 'S11',
    remedies: [{ action: 'change-flags', text: expect.stringContaining('own --gossip-label') }],
  });
});

test.each([
  ['would restore that cluster’s backup', restored, 'l2'],
  ['has no backup', restored, null],
  ['found a cluster that was never restored', { lineage: 'l2', requiredSize: 3 }, 'l1'],
])('S11: a spare gives no advice if it %s', (_, record, backupLineage) => {
  const decision = decideNextTo(record, backupLineage);
  expect(decision).toMatchObject({ kind: 'wait', rule: 'S11' });
  expect(decision).not.toHaveProperty('remedies');
});
