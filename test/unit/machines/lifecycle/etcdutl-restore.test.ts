import { expect, test } from 'vitest';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import type { LifecycleFacts } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { identity, lifecycleFacts, member, peer } from '../../../support/builders.ts';

const data = {
  kind: 'readable',
  member: { memberId: 'ma', clusterId: 'c1' },
  members: [member('a')],
  logEnd: { term: 1, index: 1 },
} as const;

test.each<[string, Partial<LifecycleFacts>, string]>([
  ['a node is missing', { peers: [peer('b')] }, 'wait'],
  ['another node has data', { peers: [peer('b'), peer('c', { data: 'readable' })] }, 'ask'],
  ['all others are empty', { peers: [peer('b'), peer('c')] }, 'act'],
  ['the size is 1', { identity: identity('a', { requiredSize: 1 }) }, 'act'],
  ['it has served before', { data: { ...data, logEnd: { term: 2, index: 9 } } }, 'act'],
])('S7: decides on a sole member from etcdutl if %s', (_, facts, kind) => {
  expect(decide(lifecycleFacts({ data, ...facts })).kind).toBe(kind);
});
