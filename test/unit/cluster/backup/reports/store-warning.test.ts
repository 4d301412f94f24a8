import { expect, test } from 'vitest';
import { initialContext } from '../../../../../machines/index.ts';
import { storeWarning } from '../../../../../src/cluster/backup/reports/store-warning.ts';
import { identity, peer, settings } from '../../../../support/builders.ts';

const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
const own = settings('a', { snapshots: { ...snapshots, url: 'file:///mnt/bakcup' } });
const storeUrl = 'file:///mnt/backup';

function warningWithPeers(...peers: readonly ReturnType<typeof peer>[]): string | null {
  return storeWarning({ ...initialContext(own), identity: identity('a'), peers });
}

test('warns when nodes use different backup stores, and names both', () => {
  expect(warningWithPeers(peer('b', { storeUrl }), peer('c'))).toBe(
    'the nodes use different backup stores: a uses file:///mnt/bakcup, b uses ' +
      'file:///mnt/backup. Set the same --snapshot-backup-url on all nodes',
  );
});

test('does not warn about a peer that has failed, reports no store, or uses the same one', () => {
  const same = peer('d', { storeUrl: 'file:///mnt/bakcup' });
  const gone = peer('b', { storeUrl, liveness: 'failed' });
  expect(warningWithPeers(gone, peer('c'), same)).toBeNull();
});
