import { describe, expect, test } from 'vitest';
import type { PointInTime } from '../../../../machines/backup/point-in-time.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import type { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { sealProof } from '../../../../src/cluster/backup/digests/sealed-proof.ts';
import { catchUpWithCluster } from '../../../../src/cluster/restore-keys/await-backup.ts';
import type { RestoreContext } from '../../../../src/cluster/restore-keys/request.ts';
import { selectorOf } from '../../../../src/cluster/restore-keys/selector.ts';
import { BackupFixture } from '../../../support/built-backup.ts';
import { expectedDigest } from '../../../support/expected-digest.ts';
import { putOf, revisionOf } from '../backup/change-log/segments/samples.ts';
import { database, put, root, record as rowOf } from '../backup/digests/bolt-pages.ts';

test('S26: the last value of a key is not read before its last write is backed up', async () => {
  const stop = new AbortController();
  const events = [
    { revision: 12, event: putOf('/a', 'new') },
    { revision: 13, event: putOf('/other', '') },
  ];
  const context = {
    signal: stop.signal,
    lived: [{ lineage: 'oak', snapshots: [] }],
    seeker: { lineages: [] },
    snapshots: { catalogue: { store: {} } },
    backup: {
      plan: async () => ({ revision: 11 }),
      histories: async () => [],
      listing: { entries: [] },
    },
    etcd: {
      get: async () => null,
      transact: async () => ({ revision: '13' }),
      watch: async () => [{ events }],
    },
    inform: (message: string) => stop.abort(message),
  } as unknown as RestoreContext;
  const request = { selector: selectorOf({ names: ['/a'] }), at: null, waitMs: 60_000 };
  // The past of a bucket never catches up.
  const past = { ...context, snapshots: { catalogue: { store: { past: {} } } } };
  await expect(
    catchUpWithCluster(request, past as unknown as RestoreContext, 'write'),
  ).rejects.toMatchObject({ remedy: 'Pass --at 11 or an earlier point.' });
  await catchUpWithCluster(request, context, 'write').catch(String);
  expect(stop.signal.reason).toBe('Waiting for the backup to reach revision 12.');
});

describe('S26: a backup that e2d backup took', () => {
  const stored = [revisionOf(12, [putOf('/a', 'old')]), revisionOf(13)];
  const historyWith = (early: string) => [put(2, '/early', early), put(13, '/a')];
  const store = new BackupFixture();
  const record = store.snapshot(13, {
    external: { clusterId: 'c1', endpoints: [], sequence: 1 },
    raftTerm: 3,
    digests: sealProof({ first: 13, digests: expectedDigest(historyWith('same')) }, '', null),
  });
  const live = { clusterId: 'c1', raftTerm: 3, changes: stored, compacted: 0, early: 'same' };
  let reads = 0;
  const same = {
    ...live,
    dbSizeBytes: 20_000,
    isRoot: true,
    isNamed: false,
    isLineageImplied: false,
    ranges: [{ first: 2, last: 13 }],
  };

  async function outcomeOf(differences: Partial<typeof same>, at: PointInTime | null = null) {
    const { clusterId, raftTerm, changes, compacted, isNamed, isLineageImplied, ranges, ...etcd } =
      {
        ...same,
        ...differences,
      };
    const since = (first: number, all: typeof stored) => all.filter((one) => one.revision >= first);
    let outcome = 'accepted';
    const context = {
      signal: new AbortController().signal,
      lived: [{ lineage: 'oak', snapshots: [{ record }] }],
      seeker: { isLineageCertain: isNamed },
      isLineageImplied,
      snapshots: store.view,
      inform: () => undefined,
      backup: {
        plan: async () => ({ kind: 'plan', revision: 13, ranges }),
        changes: ([{ first }]: [{ first: number }]) => since(first, stored),
        histories: async () => [],
      },
      etcd: {
        get: async () => null,
        status: async () => ({ clusterId, raftTerm, dbSizeBytes: etcd.dbSizeBytes }),
        linearizableRead: async () => undefined,
        async serializableRead({ revision }: { revision: number }) {
          if (revision < compacted) throw new EtcdError('compacted', 'compacted');
        },
        async snapshot() {
          if (!etcd.isRoot) throw new EtcdError('permission', 'permission denied');
          reads += 1;
          return { chunks: [database({ 3: root(historyWith(etcd.early).map(rowOf)) })] };
        },
        transact: async () => ({ revision: String(changes.at(-1)?.revision) }),
        async watch({ from }: { from: number }) {
          if (from < compacted) throw new EtcdError('compacted', 'compacted');
          return since(from, changes).map(({ revision, events }) => ({
            events: events.map((event) => ({ revision, event })),
          }));
        },
      },
      warn: (message: string) => {
        outcome = `warning: ${message}`;
      },
    } as unknown as RestoreContext;
    const request = { selector: selectorOf({ names: ['/a'] }), at, waitMs: 60_000 };
    return catchUpWithCluster(request, context, 'write').then(
      () => outcome,
      (error: E2dError) => error.code,
    );
  }

  const replaced = [revisionOf(12, [putOf('/a', 'new')]), revisionOf(13)];

  test('is refused for another cluster, or one that was replaced', async () => {
    const at = { kind: 'revision', revision: 12 } as const;
    expect(await outcomeOf({ clusterId: 'c2' }, at)).toBe('E2D_OTHER_CLUSTER');
    const ofStateDir = { clusterId: 'c2', isNamed: true, isLineageImplied: true };
    expect(await outcomeOf(ofStateDir)).toBe('E2D_OTHER_CLUSTER');
    expect(await outcomeOf({ changes: stored.slice(0, 1) })).toBe('E2D_OTHER_CLUSTER');
    expect(await outcomeOf({ changes: replaced })).toBe('E2D_OTHER_CLUSTER');
    expect(await outcomeOf({ changes: replaced, compacted: 3 })).toBe('E2D_OTHER_CLUSTER');
  });

  test('is refused for a replaced cluster, even if no changes can be compared', async () => {
    expect(await outcomeOf({ ranges: [], early: 'other', dbSizeBytes: 1e9 })).toBe(
      'E2D_OTHER_CLUSTER',
    );
    expect(await outcomeOf({ compacted: 13, raftTerm: 2 })).toBe('E2D_OTHER_CLUSTER');
    expect(await outcomeOf({ compacted: 13, early: 'other' })).toBe('E2D_OTHER_CLUSTER');
    expect(await outcomeOf({ ranges: [] })).toBe('accepted');
  });

  test('S35: is refused for another history that ends with the same changes', async () => {
    expect(await outcomeOf({ early: 'other' })).toBe('E2D_OTHER_CLUSTER');
    expect(await outcomeOf({ early: 'other', dbSizeBytes: 1e9 })).toBe('E2D_OTHER_CLUSTER');
  });

  test('needs no read of the database where that is useless or forbidden', async () => {
    reads = 0;
    expect(await outcomeOf({ changes: replaced })).toBe('E2D_OTHER_CLUSTER');
    expect(await outcomeOf({ compacted: 14 })).toMatch(/^warning: Cannot check .*compacted/);
    expect(await outcomeOf({ isRoot: false })).toBe('accepted');
    expect(await outcomeOf({ isRoot: false, ranges: [] })).toMatch(/^warning: .*permission denied/);
    expect(reads).toBe(0);
  });

  test('is accepted for its own cluster, or if the operator chooses it', async () => {
    expect(await outcomeOf({})).toBe('accepted');
    expect(await outcomeOf({ compacted: 13 })).toBe('accepted');
    expect(await outcomeOf({ changes: replaced }, { kind: 'time', timeMs: 0 })).toBe('accepted');
    expect(await outcomeOf({ clusterId: 'c2', isNamed: true })).toMatch(/^warning: .* c2/);
  });
});

test("S22: a managed cluster's backup is not written to any etcd at --etcd-endpoints", async () => {
  const context = {
    isExternalEtcd: true,
    lived: [{ lineage: 'oak', snapshots: [] }],
    seeker: { isLineageCertain: false },
    etcd: { get: async () => null },
  } as unknown as RestoreContext;
  const at = { kind: 'revision', revision: 12 } as const;
  const request = { selector: selectorOf({ names: ['/a'] }), at, waitMs: 0 };
  await expect(catchUpWithCluster(request, context, 'write')).rejects.toThrow('no record of it');
});
