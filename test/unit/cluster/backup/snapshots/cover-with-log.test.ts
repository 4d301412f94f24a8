import { describe, expect, test } from 'vitest';
import { planRetention } from '../../../../../machines/backup/retention.ts';
import type { Member } from '../../../../../machines/facts.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';
import { storeMemberRecord } from '../../../../../src/cluster/backup/listing/member-records.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { originOf } from '../../../../../src/cluster/backup/listing/read-store.ts';
import { coverWithLog } from '../../../../../src/cluster/backup/snapshots/cover-with-log.ts';
import { member } from '../../../../support/builders.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';
import type { RecordOverrides } from '../listing/build-entries.ts';

const { signal } = new AbortController();
const [a, b, c, d, e] = ['a', 'b', 'c', 'd', 'e'].map((name) => member(name));
const replaced = [a, b, member('c', { id: 'new' })];

interface Situation {
  readonly trigger?: 'before-change' | 'interval';
  readonly snapshot?: RecordOverrides;
  readonly members?: readonly Member[];
  readonly usersMark?: string | null;
  readonly cluster?: object;
  readonly hasOlderNode?: true;
  /** What the backup's writer stores after the flush. */
  readonly stored?: 'write' | 'nothing' | 'otherWrite' | 'noDigest' | 'gap';
}

async function cover(situation: Situation = {}) {
  const { trigger = 'before-change', members = replaced, usersMark = '7' } = situation;
  const { stored = 'write', hasOlderNode } = situation;
  const store = new BackupFixture();
  const base = store.snapshot(10, { members: [a, b, c], usersMark: '7', ...situation.snapshot });
  await store.log(base, 20);
  const endpoint = {
    get: async () => ({
      value: JSON.stringify({ lineage: 'oak', requiredSize: 3, ...situation.cluster }),
    }),
    usersMark: async () => usersMark,
    status: async () => ({ revision: 20, raftTerm: 2, raftAppliedIndex: 300 }),
    memberList: async () => ({ members }),
    transact: async () => undefined,
    async put(_: string, token: string) {
      const seen = { fromMs: second(21), toMs: second(21) };
      const write = { value: stored === 'otherWrite' ? 'of a clone' : token, seen };
      const proof = { first: 21, digests: stored === 'noDigest' ? '' : 'A'.repeat(16), run: 'r' };
      if (stored !== 'nothing') await store.segment(base, [write], proof);
      if (stored === 'gap') await store.lose(store.segmentKey(base, 16));
      return '21';
    },
  };
  const snapshots = { ...store.view, encryptionKey: null, allReadVersion2: () => !hasOlderNode };
  const timeout = new AbortController();
  let polls = 0;
  const setTimeout = (run: () => void) =>
    systemClock.setTimeout(() => (++polls > 3 ? timeout.abort('timeout') : run()), 0);
  const request = {
    ...{ trigger, endpoint, lineage: 'oak', followedId: base.id, signal: timeout.signal },
    listing: await snapshots.catalogue.list({ signal }),
    clock: { ...systemClock, setTimeout },
  };
  const result = await coverWithLog(snapshots as never, request as never).catch((error) => error);
  const { entries } = await store.view.catalogue.list({ signal });
  return { result, base, origin: originOf(entries[0]).origin };
}

describe('before a membership change', () => {
  test('a verified change log that has a new write replaces the snapshot', async () => {
    const { result, base, origin } = await cover();
    expect(result).toEqual(base);
    expect(origin?.voters).toEqual([a, b, c]);
  });

  test.each<[string, Situation]>([
    ['has not stored the write', { stored: 'nothing' }],
    ['has no digest for the write', { stored: 'noDigest' }],
  ])('e2d waits until the deadline if the writer %s', async (_, situation) => {
    expect((await cover(situation)).result).toBe('timeout');
  });

  test.each<[string, Situation]>([
    ['users have changed', { usersMark: '8' }],
    ['etcd cannot tell whether users have changed', { usersMark: null }],
    ['a node runs an older e2d', { hasOlderNode: true }],
    ['the log has another write at that revision', { stored: 'otherWrite' }],
    ['a segment is missing', { stored: 'gap' }],
    ['the cluster is being resized', { cluster: { wantedSize: 5 } }],
    ['the cluster has another lineage', { cluster: { lineage: 'elm' } }],
    ['etcd is behind the snapshot', { snapshot: { raftIndex: 301 } }],
  ])('a snapshot is needed if %s', async (_, situation) => {
    expect((await cover(situation)).result).toBeNull();
  });
});

describe('S2: after a membership change', () => {
  test.each([
    ['at its address', replaced],
    ['at another address', [a, b, d]],
  ])('a restore knows a voter that replaced another %s', async (_, members) => {
    const { result, origin } = await cover({ trigger: 'interval', members });
    expect(result).toMatchObject({ members });
    expect(origin).toMatchObject({ voters: members, raftIndex: 300 });
  });

  test.each([
    ['the old one would not lead to a quorum', [a, d, e]],
    ['a voter has moved', [a, b, { ...d, id: c.id }]],
  ])('a new snapshot lists the voters if %s', async (_, members) => {
    const { result, origin } = await cover({ trigger: 'interval', members });
    expect([result, origin?.voters]).toEqual([null, [a, b, c]]);
  });
});

describe('a stored member list', () => {
  const key = new SnapshotKey(Buffer.alloc(32, 1));

  async function storeWithList(signedWith: SnapshotKey | null = null, more: RecordOverrides = {}) {
    const store = new BackupFixture();
    const base = store.snapshot(10, { members: [a, b, c], ...more });
    const record = { base, raftIndex: 300, members: replaced };
    await storeMemberRecord(store.objects, record, { key: signedWith, signal });
    const list = () => new Catalogue(store.objects.open(), undefined, [key]).list({ signal });
    const voters = async () => originOf((await list()).entries[0]).origin?.voters;
    return { store, base, list, voters };
  }

  test.each<[string, RecordOverrides, readonly Member[]]>([
    ['was taken before it', { raftIndex: 250 }, replaced],
    ['was taken after it', { raftIndex: 350 }, [a, d]],
    ['is of another history', { raftIndex: 250, ordinal: 1 }, [a, d]],
    ['has another key', { raftIndex: 250, encryptionKeyId: key.id }, [a, d]],
  ])('and a newer snapshot that %s', async (_, later, expected) => {
    const { store, voters } = await storeWithList();
    store.snapshot(20, { members: [a, d], ...later });
    expect(await voters()).toEqual(expected);
  });

  test.each([
    ['S2: is not pruned while a newer snapshot depends on it', 250, true],
    ['is pruned once a newer snapshot has its own', 350, false],
  ])('%s', async (_, raftIndex, keep) => {
    const { store, base, list } = await storeWithList();
    const { id, lineage } = store.snapshot(20, { members: [a, b, c], raftIndex });
    const { verdicts } = planRetention({
      entries: (await list()).entries,
      lineage,
      policy: { ...base.retention, count: 1 },
      nowMs: second(30),
      chained: new Set([base.id, id]),
    });
    expect(verdicts.find((verdict) => verdict.id === base.id)).toMatchObject({ keep });
  });

  test.each([
    ['the key', key, replaced],
    ['another key', new SnapshotKey(Buffer.alloc(32, 2)), [a, b, c]],
    ['no key', null, [a, b, c]],
  ])('S34: of an encrypted snapshot, signed with %s', async (_, signedWith, expected) => {
    const { voters } = await storeWithList(signedWith, { encryptionKeyId: key.id });
    expect(await voters()).toEqual(expected);
  });

  test('S1: that cannot be read makes its snapshot unknown', async () => {
    const { store, base, list } = await storeWithList();
    store.objects.fail('read', 'E2D_STORE_FAILED', { prefix: `${base.id}/e2d.members-` });
    expect(await list()).toMatchObject({ entries: [], unknown: [{ id: base.id, isOwn: true }] });
  });
});
