import { rm } from 'node:fs/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { EtcdEndpoint } from '../../../../src/adapters/etcd/client/endpoint.ts';
import type { ConditionalPut, RawKeys } from '../../../../src/adapters/etcd/client/raw-keys.ts';
import { withOwnEtcd } from '../../../../src/cli/etcd/own-cluster.ts';
import { confirm } from '../../../../src/cli/output/confirm.ts';
import { withRawKeys } from '../../../../src/cli/snapshot/live-keys.ts';
import { withSnapshotFile } from '../../../../src/cluster/backup/key-history/keys-at.ts';
import { ValueFile } from '../../../../src/cluster/restore-keys/value-file.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { del, storeOf, taken } from './stored-history.ts';

vi.mock('../../../../src/cluster/backup/key-history/keys-at.ts', { spy: true });
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/output/confirm.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

test('restores more values than it keeps in memory, with the same checks', async () => {
  const keys = Array.from({ length: 600 }, (_, at) => `/app/${1_000 + at}`);
  const contentOf = (key: string) => key.repeat(2_000);
  const metadata = { deletionTimestamp: 'then' };
  const marked = JSON.stringify({ apiVersion: 'v1', kind: 'Any', metadata });
  const events = [...keys.map((key) => putOf(key, contentOf(key))), ...keys.map(del)];
  const store = await storeOf([taken(0, 'oak', 10), { ...events }]);
  onTestFinished(() => rm(store, { recursive: true }));
  const live = new Map([
    ['/app/1597', contentOf('/app/1597')],
    ['/app/1598', 'other'],
  ]);
  const cluster = {
    read: async (wanted: readonly string[]) => {
      const found = wanted.filter((key) => live.has(key));
      return new Map(found.map((key) => [key, { value: Buffer.from(live.get(key) ?? '') }]));
    },
    putAll: async (puts: readonly ConditionalPut[]) => {
      for (const { key, value } of puts) live.set(key, String(value));
      return '2000';
    },
  };
  const etcd = { get: async () => null, transact: async () => ({ revision: '0' }) };
  vi.mocked(withOwnEtcd).mockImplementation((_, __, work) => work(etcd as unknown as EtcdEndpoint));
  vi.mocked(withRawKeys).mockImplementation((_, __, work) => work(cluster as unknown as RawKeys));
  vi.mocked(withSnapshotFile).mockResolvedValue({ revision: 10, versions: new Map() });
  vi.mocked(confirm).mockImplementation(async () => void live.set('/app/1599', marked));
  const [append, close] = [
    vi.spyOn(ValueFile.prototype, 'append'),
    vi.spyOn(ValueFile.prototype, 'close'),
  ];

  const flags = [
    '--prefix',
    '/app/',
    '--json',
    '--verbose',
    '--snapshot-backup-url',
    `file://${store}`,
  ];
  const { exit, out, err } = await callE2d('snapshot', 'restore-keys', ...flags);

  expect(exit, err).toBe(1);
  expect(append.mock.calls.length).toBeGreaterThan(100);
  expect(close).toHaveBeenCalledOnce();
  expect(keys.filter((key) => live.get(key) !== contentOf(key))).toEqual(keys.slice(-2));
  expect(err).toContain(`  ${keys.slice(0, 597).join('\n  ')}\n`);
  const result: { keys: { name: string; reason?: string }[] } = JSON.parse(out);
  expect(out).toBe(`${JSON.stringify(result, null, 2)}\n`);
  expect(result.keys.map(({ name }) => name)).toEqual(keys);
  expect(result.keys.flatMap(({ reason }) => reason ?? [])).toEqual([
    'unchanged',
    'exists',
    'terminating',
  ]);
});
