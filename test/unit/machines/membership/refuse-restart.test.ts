import { describe, expect, test } from 'vitest';
import type { ClusterEvidence } from '../../../../machines/membership/evidence.ts';
import {
  refuseRestart,
  refuseWhileDamaged,
} from '../../../../machines/membership/refuse-restart.ts';
import { evidence, member, peer, status, statuses } from '../../../support/builders.ts';

const healthy: Partial<ClusterEvidence> = {
  statuses: statuses('a', 'b', 'c'),
  peers: [peer('b', { status: 'running' }), peer('c', { status: 'running' })],
};

function refusalFor(changes: Partial<ClusterEvidence>, newlyTrusted: readonly string[] = []) {
  return refuseRestart(evidence({ ...healthy, ...changes }), { refusal: null, newlyTrusted });
}

describe('a member is restarted', () => {
  test('while all members are healthy', () => {
    expect(refusalFor({})).toBeNull();
  });

  test('in a single-member cluster', () => {
    const alone = { members: [member('a')], statuses: statuses('a'), peers: [], requiredSize: 1 };
    expect(refusalFor(alone)).toBeNull();
  });

  test('while another is down only because the running members do not trust it yet', () => {
    expect(refusalFor({ statuses: statuses('a', 'b') }, ['mc'])).toBeNull();
    expect(refusalFor({ statuses: statuses('a') }, ['mc'])).toMatchObject({ rule: 'S14' });
  });
});

describe('one of two members', () => {
  const two = { members: [member('a'), member('b')], statuses: statuses('a', 'b') };
  const peers = [peer('b', { status: 'running' }), peer('c')];

  test('is not restarted while a third is about to join', () => {
    expect(refusalFor({ ...two, peers })?.sentence).toMatch(/^c must join first/);
  });

  test('is restarted if no node is joining, or none is expected', () => {
    const leaving = [{ id: 'mc', name: 'c' }];
    expect(refusalFor({ ...two, peers, leaving })).toBeNull();
    expect(refusalFor({ ...two, peers: peers.slice(0, 1) })).toBeNull();
    expect(refusalFor({ ...two, peers, requiredSize: 1 })).toBeNull();
  });
});

describe('a member is not restarted', () => {
  const voters = [member('a'), member('b'), member('c')];
  test.each<[string, Partial<ClusterEvidence>, string, RegExp]>([
    [
      'while another member is unreachable',
      { statuses: statuses('a', 'b') },
      'S14',
      /member c is unhealthy/,
    ],
    [
      'while another knows no leader',
      { statuses: { ...statuses('a', 'b'), mc: status('c', { leaderId: null }) } },
      'S14',
      /member c is unhealthy/,
    ],
    [
      'while it is unhealthy itself',
      { statuses: statuses('b', 'c') },
      'S14',
      /member a is unhealthy/,
    ],
    [
      'while a member is added',
      { members: [...voters, member('d', { learner: true })] },
      'S14',
      /member d is still a learner/,
    ],
    ['without a majority in gossip', { peers: [] }, 'S10', /1 of 3/],
  ])('%s', (_, changes, rule, sentence) => {
    expect(refusalFor(changes)).toMatchObject({ rule, sentence: expect.stringMatching(sentence) });
  });
});

test('S28, S38: damage blocks a restart, unless that restart lets a rejected voter back in', () => {
  const peers = [peer('b', { isDamaged: true }), peer('c')];
  const refusalWith = (changes: Partial<ClusterEvidence>, newlyTrusted: readonly string[] = []) =>
    refuseWhileDamaged(evidence({ ...healthy, ...changes }), { refusal: null, newlyTrusted }, []);
  expect(refusalWith({})).toBeNull();
  expect(refusalWith({ peers })?.sentence).toContain('"e2d node replace b"');
  const skipped = {
    ...statuses('a', 'c'),
    mb: status('b', { revision: status('a').revision - 1 }),
  };
  expect(refusalWith({ statuses: skipped })?.sentence).toContain('the data of b seems damaged');
  expect(refusalWith({ peers }, ['mc'])?.rule).toBe('S38');
  expect(refusalWith({ peers, statuses: statuses('a', 'b') }, ['mc'])).toBeNull();
});
