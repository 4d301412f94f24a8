import { expect, test } from 'vitest';
import { lostAddressFinder } from '../../../../src/cluster/disk/lost-address.ts';

const urlsAt = (client: string, peer: string) => ({
  clientListen: [`http://${client}:2379`],
  clientAdvertise: `http://${client}:2379`,
  peerListen: [`http://${peer}:2380`],
  peerAdvertise: `http://${peer}:2380`,
});

test('S22: an address counts as lost after it has been missing for a minute', async () => {
  let nowMs = 0;
  const urls = urlsAt('127.0.0.1', '203.0.113.9');
  const find = lostAddressFinder(urls, { nowMs: () => nowMs });
  expect(await find()).toBeNull();
  nowMs = 59_999;
  expect(await find()).toBeNull();
  nowMs = 60_000;
  expect(await find()).toContain('203.0.113.9');
  const present = lostAddressFinder(urlsAt('127.0.0.1', '127.0.0.1'), {
    nowMs: () => (nowMs += 60_000),
  });
  expect([await present(), await present()]).toEqual([null, null]);
});
