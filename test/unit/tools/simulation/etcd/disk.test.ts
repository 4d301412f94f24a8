import { expect, test } from 'vitest';
import { EtcdDisk } from '../../../../../src/tools/simulation/etcd/disk.ts';

const data = () => ({ memberId: 'm', clusterId: 'c', term: 1, votedFor: null, log: [], commit: 0 });

test.each([
  ['an empty disk', () => {}, true],
  ['a disk with data', (disk) => disk.format(data()), false],
  ['a damaged disk', (disk) => disk.corrupt(), false],
  ['a disk that another fault keeps unmounted', (disk) => disk.unmount(), false],
])('only an empty disk hides the data in its mount point: %s', (_, prepare, expected) => {
  const disk = new EtcdDisk();
  prepare(disk);
  disk.unmount();
  expect(disk.wouldHideData).toBe(false);
  disk.format(data());
  expect(disk.wouldHideData).toBe(expected);
});
