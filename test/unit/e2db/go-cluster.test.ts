import { expect, test } from 'vitest';
import { decodeGoCluster } from '../../../src/e2db/go-cluster.ts';

/** Written by the Go e2d: id 1, created on 2020-07-10T12:34:56.789Z, for 3 members. */
const row = Buffer.from(
  '41ff8703010107436c757374657201ff880001030102494401040001074372656174656401ff8a000113526571756972' +
    '6564436c757374657253697a65010400000010ff890501010454696d6501ff8a00000018ff880102010f010000000e' +
    'd69a57702f072f40ffff010600',
  'hex',
);

test('decodes the cluster row of the Go e2d', () => {
  expect(decodeGoCluster(row)).toEqual({
    created: new Date('2020-07-10T12:34:56.789Z'),
    requiredClusterSize: 3,
  });
});

test.each([0, 1, 40, row.length - 1])('rejects the row truncated to %i bytes', (length) => {
  expect(() => decodeGoCluster(row.subarray(0, length))).toThrow('/_e2d/Cluster/1');
});
