import { expect, test } from 'vitest';
import type { ClusterRecord, Identity, Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { owesInitialAuth } from '../../../../machines/node/initial-auth.ts';
import { becomeLearner } from '../../../../machines/node/own-member.ts';
import { identity, member, peer, settings } from '../../../support/builders.ts';
import { settledVoter } from '../../../support/chart-run.ts';

const plan = { id: 'p1', coordinator: 'id-a', members: [] };
const snapshot = { id: 's1', sha256: '', revision: 9 };

test.each<[string, Partial<Identity>, boolean]>([
  ['a founder', { plan: { stage: 'launched', plan } }, true],
  ['a restarted founder', { awaitsAuth: true }, true],
  ['a restored member', { plan: { stage: 'launched', plan: { ...plan, snapshot } } }, false],
  ['an adopted or registered member', {}, false],
])('only founders with --initial-auth owe it: %s', (_, stored, expected) => {
  const owesWith = (settings: object) =>
    owesInitialAuth({ settings, identity: identity('a', stored) } as never);
  expect([owesWith({ initialAuth: true }), owesWith({})]).toEqual([expected, false]);
});

test('a founder announces unfinished --initial-auth until it has registered', () => {
  const run = settledVoter(settings('a', { initialAuth: true }), { awaitsAuth: true });
  expect(announcementOf(run.snapshot).awaitsAuth).toBe(true);
  run.done('recordCluster', { lineage: 'l1', requiredSize: 3 });
  expect(announcementOf(run.snapshot)).not.toHaveProperty('awaitsAuth');
});

const founder = peer('b', { data: 'readable', awaitsAuth: true });
const registered = peer('c', { data: 'readable', clusterId: 'c1' });

test.each<[string, readonly Peer[], ClusterRecord | null, boolean]>([
  ['no founder has registered', [founder], null, true],
  ['the founders have restarted', [{ ...founder, clusterId: 'c1' }], null, true],
  ['the founders are gone', [{ ...founder, liveness: 'failed' }], null, true],
  ['the record exists', [founder], { lineage: 'l1', requiredSize: 3 }, false],
  ['a client deleted the record', [founder, registered], null, false],
  ['the cluster is adopted', [peer('b', { data: 'readable' })], null, false],
  ['another cluster is new', [peer('x', { awaitsAuth: true })], null, false],
])(
  'S18: a joining node takes over only unfinished --initial-auth: %s',
  (_, peers, record, owes) => {
    const context = { identity: identity('a'), answer: { kind: 'answers', record }, peers };
    const members = [member('a', { learner: true }), member('b'), member('c')];
    const update = becomeLearner(context as never, { members, memberId: 'ma', clusterId: 'c1' });
    expect(update.identity?.awaitsAuth ?? false).toBe(owes);
  },
);
