import { expect, test, vi } from 'vitest';
import type { PinnedEndpoint } from '../../../../src/adapters/etcd/client/pinned-endpoint.ts';
import { storeError } from '../../../../src/adapters/object-stores/store-error.ts';
import { systemClock as clock } from '../../../../src/base/clock/clock.ts';
import type { StoreManager } from '../../../../src/cluster/backup/manager.ts';
import { BackupSource } from '../../../../src/cluster/backup-only/backup-source.ts';
import { status } from '../../../support/builders.ts';
import { BackupFixture } from '../../../support/built-backup.ts';

const { signal } = new AbortController();
const hashKv = { revision: 10, compactRevision: 0, hash: 7 };
const external = { clusterId: 'c1', endpoints: ['a', 'b'], sequence: 1 };

/** Only the endpoint `a` is up. */
function sourceOf(clusterId: string) {
  const store = new BackupFixture();
  const outage = { isOn: false, isFull: false };
  const open = async () => {
    if (outage.isOn) throw storeError('unreachable', { place: 's3://b', doing: 'list' });
    return store.view;
  };
  const dial = async (url: string) =>
    ({
      url,
      lost: signal,
      checkAccess: async () => (url === 'a' ? null : expect.unreachable('refused')),
      memberList: async () => ({ members: [] }),
      status: async () => status('a', { clusterId, revision: 10 }),
      hashKv: async () => hashKv,
      close: () => undefined,
    }) as unknown as PinnedEndpoint;
  const storeReceived = async () => {
    if (outage.isFull) throw storeError('full', { place: 's3://b', doing: 'write' });
  };
  const prune = vi.fn(async () => undefined);
  const backup = { open, storeReceived, prune } as unknown as StoreManager;
  const log = { info: () => undefined, warn: () => undefined };
  const source = new BackupSource({ urls: external.endpoints, clock, dial, backup, log });
  return {
    store,
    outage,
    prune,
    connect: async () => (await source.connect(signal)).identity.lineage,
  };
}

test('S1: a failover during an outage of the backup store keeps the lineage', async () => {
  const { store, outage, prune, connect } = sourceOf('c1');
  const lineage = await connect();
  store.snapshot(10, { lineage, external, hashKv });
  outage.isOn = true;
  await expect(connect()).rejects.toMatchObject({ code: 'E2D_STORE_UNREACHABLE' });
  Object.assign(outage, { isOn: false, isFull: true });
  await expect(connect()).rejects.toMatchObject({ code: 'E2D_STORE_FULL' });
  expect(prune).toHaveBeenCalledWith(lineage, expect.any(AbortSignal));
  outage.isFull = false;
  expect(await connect()).toBe(lineage);
});

test('S22: a new process learns from the backup store which cluster to back up', async () => {
  const { store, connect } = sourceOf('c2');
  store.snapshot(10, { external });
  await expect(connect()).rejects.toThrow('another cluster (c2) than the backup (c1)');
});
