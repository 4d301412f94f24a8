import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import {
  peersIfMember,
  peersLeftOut,
  readMembersOrEmpty,
} from '../../../../src/cluster/restore/restore-peers.ts';
import { load } from '../../base/config/machine.ts';

const members = ['1', '2'].map((at) => ({
  id: `m${at}`,
  name: `n${at}`,
  peerUrls: [`http://10.0.0.${at}:2380`],
  clientUrls: [],
}));
const at = async (host: string) => ({ config: await load({ flags: { host } }), identity: null });

test('finds the peers of a member by its address, even if etcd stored no client URLs', async () => {
  expect(peersIfMember(members, await at('10.0.0.1'))).toMatchObject([
    { id: 'm1', clientUrls: ['http://10.0.0.1:2379'] },
    { id: 'm2', clientUrls: ['http://10.0.0.2:2379'] },
  ]);
  const before = { peerUrl: 'https://10.0.0.2:2380' };
  const moved = { ...(await at('10.0.0.9')), identity: before };
  expect(peersIfMember(members, moved)).toHaveLength(2);
});

test('a restore excludes the other members, unless they are restored with it (S2)', async () => {
  const local = await at('10.0.0.1');
  const own = { peerUrl: 'http://10.0.0.1:2380' };
  expect(peersLeftOut(members, [own], local)).toEqual(['n2 at http://10.0.0.2:2380']);
  expect(peersLeftOut(members, [own, { peerUrl: 'http://10.0.0.2:2380' }], local)).toEqual([]);
  expect(peersLeftOut(members.slice(0, 1), [own], local)).toEqual([]);
});

test('a separate machine has no peers, so a restore drill can continue', async () => {
  expect(peersIfMember(members, await at('10.0.0.9'))).toEqual([]);
});

test('reads the members from a database, and none from any other file', async () => {
  const fixture = new URL('../../../fixtures/e2d-go-snapshots/plain', import.meta.url);
  expect(await readMembersOrEmpty(fileURLToPath(fixture))).toEqual([
    {
      id: '6d9b916f3baf8a3e',
      name: 'n-plain',
      peerUrls: ['http://127.0.0.1:21002'],
      clientUrls: ['http://127.0.0.1:21001'],
    },
  ]);
  expect(await readMembersOrEmpty(fileURLToPath(import.meta.url))).toEqual([]);
});
