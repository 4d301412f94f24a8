import { expect, test } from 'vitest';
import {
  manualRestorePlanFor,
  withManualRevisionBump,
} from '../../../../src/cluster/restore/manual-restore-plan.ts';
import { buildEntry } from '../backup/listing/build-entries.ts';

const members = [
  { name: 'b', peerUrl: 'http://10.0.0.2:2380' },
  { name: 'a', peerUrl: 'http://10.0.0.1:2380' },
];
const snapshot = { id: 'one', sha256: 'a'.repeat(64), revision: 7 };
const plan = manualRestorePlanFor({ token: 'token', members, snapshot });

test('the plan is the same on every node, regardless of member order', () => {
  expect(
    manualRestorePlanFor({ token: 'token', members: [...members].reverse(), snapshot }),
  ).toEqual(plan);
  expect(plan.members.map(({ name }) => name)).toEqual(['a', 'b']);
  expect(plan.coordinator).toBe(plan.members[0]?.nodeId);
  expect(plan.snapshot).toEqual(snapshot);
  expect(new Set(plan.members.map(({ nodeId }) => nodeId)).size).toBe(2);
});

test.each([
  ['token', { token: 'other', members, snapshot }],
  ['content', { token: 'token', members, snapshot: { ...snapshot, sha256: 'b'.repeat(64) } }],
  ['revision bump', { token: 'token', members, snapshot: { ...snapshot, jumps: 0 } }],
  ['members', { token: 'token', members: members.slice(1), snapshot }],
])('a different %s gives a different cluster', (_, request) => {
  expect(manualRestorePlanFor(request).id).not.toBe(plan.id);
});

test('the replaced lineage does not affect the plan id, because other nodes may have none', () => {
  const replacing = { ...snapshot, replaces: 'oak' };
  expect(manualRestorePlanFor({ token: 'token', members, snapshot: replacing }).id).toBe(plan.id);
});

test('S5: revisions are raised above those of the store, and of a node restored alone', () => {
  const jumpsFor = (
    planMembers: typeof members,
    ownRevision: number | null,
    ...lineages: string[]
  ) => {
    const entries = lineages.map((lineage) => buildEntry({ lineage, revision: 1_000_000_084 }));
    return withManualRevisionBump(
      { token: 'token', members: planMembers, snapshot },
      { ownRevision, entries },
    ).jumps;
  };
  expect(jumpsFor(members.slice(1), 1_000_000_084)).toBe(2);
  expect(jumpsFor(members, null, 'elm')).toBe(2);
  // If one of several nodes used what only it can see, it would start at a different revision.
  expect(jumpsFor(members, 1_000_000_084)).toBeUndefined();
  expect(jumpsFor(members, null, plan.id)).toBeUndefined();
});
