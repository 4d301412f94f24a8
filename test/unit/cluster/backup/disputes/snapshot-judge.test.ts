import { expect, test } from 'vitest';
import { judgeSnapshot } from '../../../../../src/cluster/backup/disputes/snapshot-judge.ts';
import { taken } from '../../../cli/snapshot/stored-history.ts';

const newest = taken(0, 'oak', 100);
const dispute = { hasMajority: false, isDisputed: true };

/** The snapshot has the digest of the stored end, but a second member has other keys. */
function judged(hasForked: boolean, second = dispute, more = {}) {
  const end = { verified: { revision: 100, digest: 'd100' }, point: { revision: 100 } };
  const keys = { first: 100, revision: 120, at: (revision) => `d${revision}` };
  const arbiter = { heard: () => null, confirm: async () => second, noteRead: async () => {} };
  const stored = { entries: [], history: [newest], isRevertRuledOut: true, hasForked };
  return judgeSnapshot(
    { keys, sizeBytes: 1, position: { ...newest, revision: 120 }, end },
    { ...stored, ...more, member: { endpoint: {}, arbiter } },
  );
}

test('S36: the stored end vouches for a snapshot, so no second member is read', async () => {
  expect(await judged(false)).toEqual({});
});

test('S38: a second member must confirm the snapshot after a fork', async () => {
  expect(await judged(true)).toEqual({
    contradiction: { ...dispute, isRevert: false, snapshotId: newest.id },
  });
});

test('S38: a fork is damage only if an unconfirmed snapshot is on one side of it', async () => {
  const history = [{ ...newest, members: [{}, {}, {}], isUnconfirmed: true }];
  const verdict = (more) => judged(true, 'confirmed', { history, ...more });
  expect(await verdict({ hasUnconfirmedBranch: true })).toMatchObject({
    contradiction: { isRevert: false, isDisputed: false },
  });
  expect(await verdict({ hasUnconfirmedBranch: true, isRevertRuledOut: false })).toEqual({});
  expect(await verdict({ hasUnconfirmedBranch: false })).toEqual({});
});
