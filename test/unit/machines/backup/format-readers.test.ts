import { expect, test } from 'vitest';
import { allReadVersion2, type ReadingNode } from '../../../../machines/backup/format-readers.ts';

function node(host: string, e2dVersion: string, liveness: ReadingNode['liveness'] = 'alive') {
  return { peerUrl: `http://${host}:2380`, clientUrl: `http://${host}:2379`, e2dVersion, liveness };
}

const members = ['a', 'b'].map((host) => ({ peerUrls: [`http://${host}:2380`], clientUrls: [] }));

test.each([
  ['is upgraded', true, [node('b', '0.10.0')]],
  ['is upgraded and down', true, [node('b', '0.6.0', 'dead')]],
  ['is old', false, [node('b', '0.5.0')]],
  ['is old and down', false, [node('b', '0.5.0', 'dead')]],
  ['is unknown', false, []],
  ['replaced an old one', true, [node('b', '0.5.0', 'dead'), node('b', '0.6.0')]],
  ['is upgraded, but an old one is joining', false, [node('b', '0.6.0'), node('c', '0.5.0')]],
  [
    'is upgraded, and an old one was removed',
    true,
    [node('b', '0.6.0'), node('c', '0.5.0', 'dead')],
  ],
])("if the other member's node %s, version 2 is readable: %s", (_, expected, peers) => {
  expect(allReadVersion2([node('a', '0.6.0'), ...peers], members)).toBe(expected);
});
