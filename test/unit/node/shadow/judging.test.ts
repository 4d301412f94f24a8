import { describe, expect, test } from 'vitest';
import { shadowIdentity } from '../../../../machines/lifecycle/shadow-identity.ts';
import { anyData } from '../../../../machines/node/facts.ts';
import { firstStep, nextStep } from '../../../../machines/runtime/step.ts';
import { changeStatusIn } from '../../../../src/node/shadow/await-observed-effect.ts';
import { isOutOfSync } from '../../../../src/node/shadow/chart-sync.ts';
import { afterOneWrite } from '../../../../src/node/shadow/evaluate-change.ts';
import type { ObservedEtcd } from '../../../../src/node/shadow/observed-etcd.ts';
import { identity, member, settings } from '../../../support/builders.ts';
import { prepared } from '../../../support/chart-run.ts';

describe('a shadow’s identity', () => {
  const started = { name: null, peerUrl: 'http://b:2380', requiredSize: 1, dataDir: '/data' };
  const members = [member('a'), member('b'), member('c')];
  const seen = { owner: { memberId: 'mb', clusterId: 'c1' }, members };
  const known = identity('b', { memberId: 'mold', clusterId: 'c1', lineage: 'l1' });
  const other = identity('b', { memberId: 'mb', clusterId: 'c0', lineage: 'l0' });

  test.each([
    ['the member that runs here', null, seen, { name: 'b', memberId: 'mb', requiredSize: 3 }],
    [
      'the running member, which replaces an earlier one',
      known,
      seen,
      { memberId: 'mb', lineage: 'l1' },
    ],
    [
      'the running member, without data from another cluster',
      other,
      seen,
      { clusterId: 'c1', lineage: null },
    ],
    ['the previous member, if none is running', known, null, { memberId: 'mold' }],
    ['a new node, if no member ever ran', null, null, { name: 'node-n1', memberId: null }],
  ])('is %s', (_, remembered, now, expected) => {
    expect(shadowIdentity(started, { remembered, seen: now }, () => 'n1')).toMatchObject(expected);
  });
});

describe('a membership change', () => {
  const gone = { kind: 'gone', heldMs: 1 } as const;
  const stale = { kind: 'staleLearner', heldMs: 1 } as const;
  const learner = member('b', { learner: true });
  const promotion = { kind: 'promote', memberId: 'mb' } as const;
  const move = { memberId: 'mb', peerUrl: 'http://d:2380', kind: 'move', isUnheard: true } as const;

  test.each([
    ['removed', { kind: 'remove', memberId: 'mb', ground: gone }, [member('a')], 'done'],
    ['not removed', { kind: 'remove', memberId: 'mb', ground: gone }, [member('b')], null],
    ['caught up', { kind: 'remove', memberId: 'mb', ground: stale }, [member('b')], 'obsolete'],
    ['still a learner', promotion, [learner], null],
    ['now a voter', promotion, [member('b')], 'done'],
    ['removed instead of promoted', promotion, [member('a')], 'obsolete'],
    ['listed elsewhere', move, [member('b', { peerUrls: ['http://d:2380'] })], 'done'],
    ['listed as before', move, [member('b')], null],
  ] as const)('is detected: %s', (_, change, members, expected) => {
    expect(changeStatusIn(change, { members })).toBe(expected);
  });
});

describe('because it never writes', () => {
  const progress = (commit: number, c: number) => ({ commit, match: { ma: commit, mc: c } });

  test('a shadow extrapolates one write by another client to see which members follow', () => {
    const written = afterOneWrite({ first: progress(9, 9), second: progress(9, 9) }, ['ma']);
    expect(written?.second).toEqual({ commit: 10, match: { ma: 10, mc: 9 } });
    expect(written?.first.commit).toBe(10);
  });

  test('a shadow uses the real writes if there were any', () => {
    expect(afterOneWrite({ first: progress(9, 8), second: progress(10, 8) }, ['ma'])).toBeNull();
  });
});

describe('whether the chart is out of date', () => {
  const done = (adoptedPid: number | null) => {
    const own = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    const output = prepared({ identity: own, adoptedPid, ...(adoptedPid && { data: anyData }) });
    const event = { type: 'xstate.done.actor.prepare', output, actorId: 'prepare' };
    return nextStep(firstStep(settings()).snapshot, event).snapshot;
  };
  const answering = (clusterId: string): ObservedEtcd => ({
    kind: 'answers',
    version: '3.6.14',
    isFull: false,
    owner: { memberId: 'ma', clusterId },
  });

  test.each([
    ['manages the running etcd', 7, answering('c1'), false],
    ['is waiting, and no etcd is running', null, { kind: 'gone' }, false],
    ['is waiting, but another tool has started etcd', null, answering('c1'), true],
    ['remembers a cluster that was replaced', 7, answering('c2'), true],
  ] as const)('%s', (_, pid, neighbour, expected) => {
    expect(isOutOfSync(done(pid), neighbour)).toBe(expected);
  });
});
