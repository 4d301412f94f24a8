import { rm } from 'node:fs/promises';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { withSnapshotFile } from '../../../../src/backup/snapshots/keys-at.ts';
import { withOwnEtcd } from '../../../../src/cli/etcd/own-cluster.ts';
import { withRawKeys } from '../../../../src/cli/snapshot/live-keys.ts';
import type { EtcdEndpoint } from '../../../../src/etcd/client/endpoint.ts';
import type { RawKeys } from '../../../../src/etcd/client/raw-keys.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { putOf } from '../../backup/chain/samples.ts';
import { del, type StoredHistory, storeOf, taken } from './stored-history.ts';

vi.mock('../../../../src/backup/snapshots/keys-at.ts', { spy: true });
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

const first = taken(0, 'oak', 10);

/** The cluster has no keys, not even its record. The backup lacks its deletion of `deleted`. */
function useEmptyCluster(revision = 0, deleted = ''): void {
  const etcd = {
    get: async () => null,
    transact: async () => ({ revision: String(revision) }),
    watch: async () => [{ events: [{ revision, event: del(deleted) }] }],
  };
  const keys = { read: async () => new Map(), hasLease: async () => false, scan: () => [] };
  vi.mocked(withOwnEtcd).mockImplementation((_, __, work) => work(etcd as unknown as EtcdEndpoint));
  vi.mocked(withRawKeys).mockImplementation((_, __, work) => work(keys as unknown as RawKeys));
}

beforeEach(() => {
  useEmptyCluster();
  const stored = { value: Buffer.from('value'), modRevision: 1, version: 1 };
  vi.mocked(withSnapshotFile).mockImplementation(async ({ entry }) => ({
    revision: entry.kind === 'e2d' && entry.record.revision,
    versions: new Map<string, object>([
      ['/app/a', stored],
      ['/app/b', stored],
      ['/app/worker-1', { ...stored, leaseId: '1' }],
      ['/app/worker-2', { ...stored, leaseId: '2' }],
    ]),
  }));
});

async function commandsFor(...histories: readonly StoredHistory[]) {
  const store = await storeOf(...histories);
  onTestFinished(() => rm(store, { recursive: true }));
  const call = (...args: readonly string[]) =>
    callE2d('snapshot', ...args, '--snapshot-backup-url', `file://${store}`);
  const preview = (...flags: readonly string[]) =>
    call('restore-keys', '--prefix', '/', '--dry-run', ...flags);
  return { call, preview };
}

test.each<[string, StoredHistory[1]]>([
  [
    'leases from before the snapshot expire later',
    { 1: del('/app/a'), 100: del('/app/worker-1'), 200: del('/app/worker-2') },
  ],
  ['only a lease expires', { 1: del('/app/worker-1') }],
  [
    'e2d deletes its own key later',
    { 1: del('/app/a'), 100: putOf('/_e2d/restore', ''), 101: del('/_e2d/restore') },
  ],
])('the restore point is before the deletion if %s', async (_, changes) => {
  const { preview } = await commandsFor([first, changes]);
  expect((await preview()).out).toMatch(/^restore point +revision 10 /);
});

test('the preview names the revision that undoes all of an earlier deletion', async () => {
  const changes = { 1: putOf('/c', ''), 2: del('/app/a'), 3: del('/app/b'), 100: del('/c') };
  const { preview } = await commandsFor([first, changes]);
  expect((await preview()).out).toMatch(/\(revision 12, \/app\/a\); .* --at 11\n/);
});

test('S26: waits for the latest deletion even if it included the cluster record', async () => {
  const { preview } = await commandsFor([first, { 1: del('/app/a') }]);
  useEmptyCluster(12, '/app/b');
  const { exit, err } = await preview('--wait', '1ms');
  expect({ exit, err }).toEqual({ exit: 1, err: expect.stringContaining('ends at revision 11') });
});

test('warns if the deletion is from before a rollback', async () => {
  const parent = { lineage: 'oak', snapshotId: first.id, revision: 10, replaces: 'oak' };
  const heir = taken(30, 'elm', 1_000_000_011, { parent });
  const { preview } = await commandsFor([first, { 1: del('/app/a') }], [heir, {}]);
  expect((await preview()).err).toContain('from before the cluster was restored');
});

test('S5: get-key --put does not write the keys of e2d', async () => {
  const { call } = await commandsFor([first, { 1: putOf('/_e2d/restore', 'request') }]);
  const { exit, err } = await call('get-key', '/_e2d/restore', '--put');
  expect({ exit, err }).toEqual({ exit: 2, err: expect.stringContaining('its own keys') });
  expect((await call('get-key', '/_e2d/restore')).out).toBe('request\n');
});

test('get-key --put suggests a command that writes the same version', async () => {
  const key = '/registry/secrets/shop/db';
  const { call } = await commandsFor([first, { 1: putOf(key, 'k8s:enc:aescbc:v1:old:data') }]);
  const { err } = await call('get-key', key, '--put', '--at', '11');
  expect(err).toMatch(/restore-keys \S+\/db --at 11 --snapshot-backup-url \S+ --force$/m);
});
