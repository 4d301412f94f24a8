import { rm } from 'node:fs/promises';
import { onTestFinished, vi } from 'vitest';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { EtcdEndpoint } from '../../../../src/adapters/etcd/client/endpoint.ts';
import type {
  ConditionalPut,
  LiveValue,
  RawKeys,
} from '../../../../src/adapters/etcd/client/raw-keys.ts';
import * as database from '../../../../src/adapters/etcd/data-dir/database-keys.ts';
import { withOwnEtcd } from '../../../../src/cli/etcd/own-cluster.ts';
import { withRawKeys } from '../../../../src/cli/snapshot/live-keys.ts';
import { fetchSnapshot } from '../../../../src/cluster/backup/snapshots/fetch-snapshot.ts';
import { catchUpWithCluster } from '../../../../src/cluster/restore-keys/await-backup.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { type StoredHistory, storeOf, taken } from './stored-history.ts';

// A test file that uses this must mock the modules whose functions it replaces.

type Keys = Readonly<Record<string, string>>;
type Part = readonly [
  snapshot: SnapshotRecord,
  keys: Keys,
  changes?: StoredHistory[1],
  modRevision?: number,
];

/** The first snapshot of a lineage of `e2d backup`, taken in this second. */
export const start = (count: number, revision: number) =>
  taken(count, `l${count}`, revision, {
    parent: null,
    hashKv: null,
    external: { clusterId: 'c1', endpoints: ['http://a:2379'], sequence: count + 1 },
  });

/** Real change logs, snapshots that hold the given keys, and a cluster that starts without any. */
export async function backupOf(...parts: readonly Part[]) {
  const store = await storeOf(...parts.map(([one, , changes = {}]) => [one, changes] as const));
  onTestFinished(() => rm(store, { recursive: true }));
  let fetched: [string, string][] = [];
  let modRevision = 1;
  vi.mocked(fetchSnapshot).mockImplementation(async ({ id }) => {
    const part = parts.find(([one]) => one.id === id);
    fetched = Object.entries(part?.[1] ?? {});
    modRevision = part?.[3] ?? 1;
    return undefined as never;
  });
  vi.mocked(database.readKeyAt).mockImplementation(async (_, { key }) => {
    const value = new Map(fetched).get(key.toString('latin1'));
    return value === undefined ? null : Buffer.from(value);
  });
  vi.mocked(database.readKeysAt).mockImplementation(
    async (_, { markOf }) =>
      new Map(fetched.map(([key, value]) => [key, markOf(Buffer.from(value), key)])),
  );
  vi.mocked(database.readVersionsAt).mockImplementation(async (_, { revision, isWanted, keep }) => {
    const version = { createRevision: 1, modRevision, version: 1 };
    const wanted = fetched.filter(([key]) => isWanted(key));
    const versions = wanted.map(([key, text]) => [
      key,
      keep({ ...version, value: Buffer.from(text) }),
    ]);
    return { revision, versions: new Map(versions as never) };
  });
  const written: Record<string, string | null> = {};
  let keepsWrites = false;
  const putAll = async (puts: readonly ConditionalPut[]) => {
    for (const { key, value } of puts) {
      written[key] = value && Buffer.from(value).toString();
      if (keepsWrites && value) setLive(key, Buffer.from(value).toString(), { modRevision: '99' });
    }
    return '99';
  };
  const live = new Map<string, LiveValue>();
  const scan = (prefix: string) =>
    keepsWrites ? [...live].filter(([key]) => key.startsWith(prefix)) : [];
  const keys = { read: async () => live, scan, hasLease: async () => true, putAll };
  vi.mocked(catchUpWithCluster).mockImplementation(async (_, context) => context);
  /** What clients have written, from revision 101 on. */
  const liveEvents: StoredEvent[] = [];
  const etcd = {
    transact: async () => ({ revision: String(100 + liveEvents.length) }),
    watch: async () => [{ events: liveEvents.map((event, at) => ({ revision: 101 + at, event })) }],
  };
  vi.mocked(withOwnEtcd).mockImplementation((_, __, work) => work(etcd as unknown as EtcdEndpoint));
  vi.mocked(withRawKeys).mockImplementation((_, __, work) => work(keys as unknown as RawKeys));
  const call = (...args: readonly string[]) =>
    callE2d('snapshot', ...args, '--snapshot-backup-url', `file://${store}`);
  const undo = (...args: readonly string[]) =>
    callE2d('undo', ...args, '--snapshot-backup-url', `file://${store}`);
  const setLive = (key: string, value: string, fields: Partial<LiveValue> = {}) =>
    live.set(key, { value: Buffer.from(value), createRevision: '1', modRevision: '1', ...fields });
  /** From now on, reads and scans show what was written. */
  const keepWrites = () => {
    keepsWrites = true;
  };
  return { call, undo, written, setLive, liveEvents, keepWrites };
}
