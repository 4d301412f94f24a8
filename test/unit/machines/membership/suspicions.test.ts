import { describe, expect, test } from 'vitest';
import {
  dueRemoval,
  keptMember,
  type Suspicion,
  type SuspicionFacts,
  updateSuspicions,
} from '../../../../machines/membership/suspicions.ts';
import {
  evidence,
  member,
  peer,
  policy,
  raftSamples,
  statuses,
} from '../../../support/builders.ts';

function facts(atMs: number, changes: Partial<SuspicionFacts> = {}): SuspicionFacts {
  return { ...evidence(), atMs, ownMemberId: 'ma', maxGapMs: 5_000, ...changes };
}

/** Applies the same evidence once a second, from `fromMs` to `toMs`. */
function observed(fromMs: number, toMs: number, before: readonly Suspicion[] = []) {
  let suspicions = before;
  for (let atMs = fromMs; atMs <= toMs; atMs += 1_000) {
    suspicions = updateSuspicions(suspicions, facts(atMs));
  }
  return suspicions;
}

describe('suspicions', () => {
  test('grow while the evidence holds, and are due at the timeout, not before', () => {
    expect(dueRemoval(observed(0, 59_000), policy, evidence())).toBeNull();
    expect(dueRemoval(observed(0, 60_000), policy, evidence())).toEqual({
      kind: 'remove',
      memberId: 'mc',
      ground: { kind: 'gone', heldMs: 60_000 },
    });
  });

  test('keep growing without a replacement, and are due as soon as one appears', () => {
    const alone = evidence({ peers: evidence().peers.slice(0, 2) });
    const longHeld = observed(0, 300_000);
    expect(dueRemoval(longHeld, policy, alone)).toBeNull();
    expect(keptMember(longHeld, policy, alone)?.memberId).toBe('mc');
    expect(dueRemoval(longHeld, policy, evidence())).toMatchObject({ ground: { heldMs: 300_000 } });
    expect(keptMember(longHeld, policy, evidence())).toBeNull();
  });

  test('are reset when any kind of evidence stops holding', () => {
    const longHeld = observed(0, 59_000);
    const afterReturn = updateSuspicions(
      longHeld,
      facts(60_000, { statuses: statuses('a', 'b', 'c') }),
    );
    expect(afterReturn).toEqual([]);
    expect(dueRemoval(observed(61_000, 120_000, afterReturn), policy, evidence())).toBeNull();
  });

  test.each<[string, Partial<SuspicionFacts>]>([
    [
      'alive in gossip',
      { peers: [peer('b', { status: 'running', unreachable: ['mc'] }), peer('c')] },
    ],
    [
      'suspect in gossip',
      {
        peers: [
          peer('b', { status: 'running', unreachable: ['mc'] }),
          peer('c', { liveness: 'suspect' }),
        ],
      },
    ],
    ['reached by another node', { peers: [peer('b', { status: 'running' })] }],
    ['heard by the leader', { raft: raftSamples({ mc: 900 }, { mc: 901 }) }],
    ['this node’s own', { ownMemberId: 'mc' }],
  ])('are never raised against a member that is %s', (_, changes) => {
    expect(updateSuspicions([], facts(0, changes))).toEqual([]);
  });

  test('are raised without clear evidence from the leader; the removal checks again', () => {
    for (const raft of [null, raftSamples({ mc: 1_002 })]) {
      expect(updateSuspicions([], facts(0, { raft }))).toMatchObject([{ memberId: 'mc' }]);
    }
  });

  test('S17: do not count time without observations', () => {
    const stopped = updateSuspicions(observed(0, 10_000), facts(70_000));
    expect(stopped).toEqual([{ memberId: 'mc', ground: 'gone', sinceMs: 70_000, lastMs: 70_000 }]);
    expect(dueRemoval(stopped, policy, evidence())).toBeNull();
  });

  test('S13: are due only for the learner while there is one, even if a voter is gone', () => {
    const members = ['a', 'b', 'c', 'd'].map((name) => member(name));
    const cluster = { ...evidence(), members: [...members, member('e', { learner: true })] };
    const gone = { memberId: 'mc', ground: 'gone', sinceMs: 0, lastMs: 90_000 } as const;
    const stale = { ...gone, memberId: 'me', ground: 'staleLearner' } as const;
    expect(dueRemoval([gone, stale], policy, cluster)).toBeNull();
    const longHeld = [gone, { ...stale, lastMs: 120_000 }];
    expect(dueRemoval(longHeld, policy, cluster)).toMatchObject({ memberId: 'me' });
  });

  test('move to the next member when a removal was blocked, and wrap around to the first', () => {
    const members = ['a', 'b', 'e', 'c', 'd'].map((name) => member(name));
    const cluster = { ...evidence(), members, requiredSize: 5 };
    const longHeld = ['mc', 'md', 'me'].map(
      (memberId) => ({ memberId, ground: 'gone', sinceMs: 0, lastMs: 60_000 }) as const,
    );
    const dueAfter = (blockedId: string | null) => dueRemoval(longHeld, policy, cluster, blockedId);
    expect(dueAfter(null)).toMatchObject({ memberId: 'mc' });
    expect(dueAfter('mc')).toMatchObject({ memberId: 'md' });
    expect(dueAfter('md')).toMatchObject({ memberId: 'me' });
    expect(dueAfter('me')).toMatchObject({ memberId: 'mc' });
  });

  test('S13: are raised against a learner that is never promoted, even if it is alive', () => {
    const members = [member('a'), member('b'), member('d', { learner: true })];
    let suspicions: readonly Suspicion[] = [];
    for (let atMs = 0; atMs <= 120_000; atMs += 1_000) {
      const seen = facts(atMs, { members, statuses: statuses('a', 'b', 'd'), peers: [peer('d')] });
      suspicions = updateSuspicions(suspicions, seen);
    }
    expect(dueRemoval(suspicions, policy, evidence())).toEqual({
      kind: 'remove',
      memberId: 'md',
      ground: { kind: 'staleLearner', heldMs: 120_000 },
    });
  });
});

test('a learner gets two more minutes for each GB', () => {
  const members = [member('a'), member('b'), member('d', { learner: true })];
  const large = { members, databaseBytes: 4e9, maxGapMs: Infinity };
  const first = updateSuspicions([], facts(0, large));
  const dueAfter = (extraMs: number) => {
    const now = facts(policy.learnerTimeoutMs + extraMs, large);
    return dueRemoval(updateSuspicions(first, now), policy, evidence({ members }));
  };
  expect(dueAfter(479_000)).toBeNull();
  expect(dueAfter(480_000)).toMatchObject({ memberId: 'md' });
});
