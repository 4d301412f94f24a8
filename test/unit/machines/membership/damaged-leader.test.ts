import { expect, test } from 'vitest';
import { replaceDamagedLeader } from '../../../../machines/membership/damaged-leader.ts';
import { evidence, peer, statuses } from '../../../support/builders.ts';

test.each([
  [['a', 'b'], { kind: 'transfer', to: { name: 'b' } }],
  [['a'], { kind: 'refused' }],
  [['b', 'c'], { kind: 'refused' }],
])('S38: no member joins under a damaged leader if %j answer', (names, expected) => {
  const peers = [peer('a', { isDamaged: true }), peer('b'), peer('c')];
  const change = replaceDamagedLeader(evidence({ peers, statuses: statuses(...names) }));
  expect(change).toMatchObject(expected);
});
