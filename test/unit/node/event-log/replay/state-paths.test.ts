import { expect, test } from 'vitest';
import { activeStates, changeOf } from '../../../../../src/node/event-log/replay/state-paths.ts';

test('the active states are the leaves and all above them', () => {
  expect([...activeStates('node', 'active.(x y.z)')]).toEqual([
    'node',
    'node.active',
    'node.active.x',
    'node.active.y',
    'node.active.y.z',
  ]);
});

test.each([
  [null, 'preparing', '', 'preparing'],
  ['preparing', 'active.(x y)', 'preparing', 'x y'],
  ['active.(x.a y.b)', 'active.(x.c y.b)', 'x.a', 'x.c'],
  ['active.(x.a y.b)', 'active.(x.c y.d)', 'x.a y.b', 'x.c y.d'],
  ['active.(x.a x.b)', 'stopped', 'x.(a b)', 'stopped'],
  [
    'active.running.certificates.watching',
    'active.running.certificates.asking',
    'rolling-restart.idle',
    'rolling-restart.acquiringLock',
  ],
  [
    'active.running.certificates.renewing',
    'active.running.certificates.watching',
    'certificates.renewing',
    'certificates.watching',
  ],
  ['active.deciding.surveying', 'active.yielding', 'deciding.gatheringFacts', 'stoppingStaleEtcd'],
  ['stopped', 'stopped', '', ''],
])('from %s to %s', (before, after, from, to) => {
  expect(changeOf(before, after)).toEqual({ from, to });
});
