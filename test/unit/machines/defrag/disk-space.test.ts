import { expect, test } from 'vitest';
import {
  checkDefragmentationSpace,
  neededFreeBytes,
  refuseWithoutDiskSpace,
  roundFreeBytes,
} from '../../../../machines/defrag/disk-space.ts';
import type { Peer } from '../../../../machines/facts.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../../src/cluster/peers/announcement-codec.ts';
import { member, peer } from '../../../support/builders.ts';

const mebibyte = 2 ** 20;
const peerWithSpace = peer('a', { diskFreeBytes: 10_000 * mebibyte });

test.each<readonly [string, number, Partial<Peer>, readonly string[]]>([
  ['the live data does not fit', 130, { diskFreeBytes: 100 * mebibyte }, ['blocker']],
  ['it fits, but the next WAL file does not', 130, { diskFreeBytes: 170 * mebibyte }, ['blocker']],
  ['both fit', 130, { diskFreeBytes: 230 * mebibyte }, []],
  ['little live data fits on an almost full disk', 2, { diskFreeBytes: 30 * mebibyte }, []],
  ['the disk is full', 2, { diskFreeBytes: 0 }, ['blocker']],
  ['its e2d is too old to report', 130, {}, ['warning']],
  ['its e2d is down', 130, { liveness: 'failed', diskFreeBytes: 0 }, ['warning']],
])("S27: only the member's own disk counts: %s", (_, liveMiB, overrides, severities) => {
  const given = [member('b'), liveMiB * mebibyte, [peerWithSpace, peer('b', overrides)]] as const;
  expect(checkDefragmentationSpace(...given).map(({ severity }) => severity)).toEqual(severities);
  expect(refuseWithoutDiskSpace(...given) !== null).toBe(severities.includes('blocker'));
});

test('1 GiB is enough for a small database, however large the disk is', () => {
  expect(neededFreeBytes(100 * mebibyte)).toBeLessThan(1024 * mebibyte);
});

test.each([0, 1, 25.5 * mebibyte, 1e11, 1e15])('%d free bytes survive gossip', (bytes) => {
  const diskFreeBytes = roundFreeBytes(bytes);
  expect(diskFreeBytes).toBeLessThanOrEqual(bytes);
  expect(diskFreeBytes).toBeGreaterThanOrEqual(0.93 * bytes - mebibyte);
  const encoded = encodeAnnouncement(peer('a', { diskFreeBytes })) ?? new Uint8Array();
  expect(decodeAnnouncement(encoded)).toMatchObject({ diskFreeBytes });
});
