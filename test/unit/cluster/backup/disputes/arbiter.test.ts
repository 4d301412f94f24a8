import { expect, onTestFinished, test, vi } from 'vitest';
import { agreeOnLaterWrites } from '../../../../../machines/backup/disputes.ts';
import { planRetention } from '../../../../../machines/backup/retention.ts';
import type { FollowedChanges } from '../../../../../machines/backup/snapshot-facts.ts';
import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { systemClock as clock } from '../../../../../src/base/clock/clock.ts';
import { segmentFilesIn } from '../../../../../src/cluster/backup/change-log/segment-files.ts';
import { DigestReader } from '../../../../../src/cluster/backup/digests/digest-reader.ts';
import { Arbiter } from '../../../../../src/cluster/backup/disputes/arbiter.ts';
import { pooledMembers } from '../../../../../src/cluster/backup/disputes/other-members.ts';
import { Review } from '../../../../../src/cluster/backup/disputes/review.ts';
import { settleDispute } from '../../../../../src/cluster/backup/disputes/verdict-store.ts';
import { recordKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { StoreManager } from '../../../../../src/cluster/backup/manager.ts';
import { rollbackWarnings } from '../../../../../src/cluster/backup/reports/rollback-warnings.ts';
import { saveStoppedDatabase } from '../../../../../src/cluster/shutdown/save-stopped-database.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { load } from '../../../base/config/machine.ts';
import { brokenPage, ScriptedHistory, scanScripted as scan } from '../digests/scripted-history.ts';

const { signal } = new AbortController();
const patience = { timeout: 20_000, interval: 5 };
const stored = ['balance=1000', 'price=old', 'job=done'];
const damaged = ['balance=9000', 'price=old', 'job=done'];
const otherChanges = ['balance=1000', 'price=new', 'job=done'];
const lower = stored.slice(0, 2);

/** Member 0 has backed up `stored`: its first write in a snapshot, and the rest in a change log. */
async function backedUp(size: number, { isFirstAlone = false } = {}) {
  const etcds = Array.from({ length: size }, () => new ScriptedHistory(stored[0]));
  const members = etcds.map((_, at) => ({
    ...{ id: `${at}`, name: `n${at}`, learner: false },
    ...{ peerUrls: [], clientUrls: [`${at}`] },
  }));
  const clusterIds = etcds.map(() => 'c1');
  const copies: number[] = [];
  const raft = { isIdle: false };
  const endpoints = etcds.map(({ endpoint }, at) => ({
    ...endpoint,
    url: `${at}`,
    status: async () => ({
      ...(await endpoint.status()),
      memberId: `${at}`,
      clusterId: clusterIds[at],
      leaderId: '0',
      // Without an index, no member seems to have skipped writes.
      ...(raft.isIdle && { raftIndex: 300 }),
    }),
    serializableRead: async ({ revision = Infinity } = {}) => {
      if (revision < etcds[at].compacted) throw new EtcdError('compacted', 'It is compacted.');
    },
    wasSentDatabase: async () => copies.includes(at),
    databaseRecipients: async (): Promise<string[]> => [],
    memberList: async () => ({ clusterId: 'c1', members }),
  }));
  const objects = new MemoryStore();
  const catalogue = new Catalogue({ objects, single: async () => null });
  const { snapshots } = await load({ flags: { 'snapshot-backup-url': 'file:///backups' } });
  const config = { ...snapshots, backupDelayMs: 1 };
  const open = async () => ({ config, catalogue, keys: [], encryptionKey: null, close() {} });
  const otherMembers = pooledMembers({ at: (url) => endpoints[Number(url)] });
  const deps = { clock, config, otherMembers, environment: { scan }, onProblem() {} };
  const none = async () => null;
  const writerAt = (at: number, id = 'restarted') => {
    const endpoint = endpoints[at];
    const manager = new StoreManager({
      ...deps,
      openSnapshots: open,
      record: { read: none, write: none, path: none, missingMount: none },
      files: segmentFilesIn(temporaryDirectory()),
      runOf: (source) => (source === endpoint ? { id, witnessed: new Set() } : null),
      etcdVersion: async () => '3.6.14',
      lineage: async () => 'oak',
    } as never);
    onTestFinished(() => manager.close());
    const owner = { lineage: 'oak', endpoint };
    const take = (request = {}) =>
      manager.take({ ...owner, trigger: 'interval', requiredSize: size, ...request }, signal);
    const parts = { open, scan, arbiter: manager.arbiter, onChanged() {} };
    const storeOtherHistory = () => take({ trigger: 'request' });
    const review = new Review({ ...deps, ...parts, storeOtherHistory });
    let state: FollowedChanges | undefined;
    return {
      manager,
      take,
      examine: async () => (await manager.examine({ ...owner, signal }))?.judgement,
      async follow() {
        const taken = await take({ mayContinue: true, startsLog: true });
        state = undefined;
        manager.followChanges(taken.id, endpoint).subscribe((latest) => {
          state = latest;
        });
        const hasResult = () => state?.ended ?? state?.isSuperseded ?? state?.verifiedRevision;
        return vi.waitUntil(() => hasResult() && state, patience);
      },
      async store(...writes: string[]) {
        for (const etcd of etcds) etcd.put(...writes);
        await vi.waitUntil(() => state?.revision === etcds[0].revision, patience);
        return manager.storeChanges(signal, { areLast: false });
      },
      async review() {
        await review.start(await catalogue.list({ signal }), { ...owner, signal });
      },
    };
  };
  const first = writerAt(0, 'first');
  clusterIds.fill(isFirstAlone ? 'c2' : 'c1', 1);
  await first.follow();
  clusterIds.fill('c1');
  await first.store(...stored.slice(1));
  await first.manager.storeReceived(signal);
  const entries = async () => (await catalogue.list({ signal })).entries.filter(isE2dEntry);
  return {
    ...{
      config,
      objects,
      catalogue,
      etcds,
      endpoints,
      members,
      clusterIds,
      copies,
      raft,
      writerAt,
      entries,
    },
    set(...histories: string[][]) {
      for (const [at, writes] of histories.entries()) etcds[at].writes = [...writes];
    },
    async saveStopped(at: number) {
      const { revision, endpoint } = etcds[at];
      const data = { revision, members, index: 300, term: 2, etcdVersion: null };
      const base = { ...(await entries())[0], memberId: `${at}` };
      const saving = { ...deps, snapshots: await open(), signal };
      await saveStoppedDatabase({ ...data, stream: endpoint.snapshot }, base, saving);
    },
    outcome: async () => ({
      history: (await entries())[0].record.ordinal,
      verdicts: objects.keys.flatMap((key) => /^e2d.verdicts.c1.(.*)/.exec(key)?.[1] ?? []),
      asks: 'point' in (await first.manager.read(['oak'], signal)),
      offersUndo: rollbackWarnings(await entries(), { lineage: 'oak', nowMs: 0 }).some(Boolean),
    }),
  };
}

const continued = { history: 0, verdicts: ['1/1-damaged'], asks: false, offersUndo: false };
const reverted = { history: 1, verdicts: [], asks: false, offersUndo: true };
const disputed = { history: 1, verdicts: [], asks: true, offersUndo: false };
const damage = (id: string) => ({ kind: 'damaged', memberIds: [id], isProvisional: false });
const contradictions = [[damaged], [otherChanges], [lower]];
const unreadable = [brokenPage, ...stored.slice(1)];
const defects = [...contradictions, [unreadable]];

test.each(defects)('S38: a snapshot is taken from another member: %j', async (writes) => {
  const { set, writerAt, outcome, entries } = await backedUp(3);
  set(stored, writes);
  await expect(writerAt(1).take()).resolves.toMatchObject({ kind: 'taken', revision: 4 });
  expect(await outcome()).toEqual(continued);
  expect(await entries()).toHaveLength(2);
});

test.each(defects)('S38: the log continues from another member: %j', async (writes) => {
  const { set, writerAt, outcome, entries } = await backedUp(3);
  set(stored, writes);
  const writer = writerAt(1);
  expect(await writer.follow()).toMatchObject({ isSuperseded: true });
  expect(await writer.follow()).toMatchObject({ verifiedRevision: 4 });
  expect(await writer.store('later=1')).toMatchObject({ revision: 5 });
  expect(await outcome()).toEqual(continued);
  expect(await entries()).toHaveLength(1);
});

test.each([
  ['all are behind', [lower, lower, lower], reverted],
  ['all have other changes', [otherChanges, otherChanges, otherChanges], reverted],
  ['some have caught up', [otherChanges.slice(0, 2), otherChanges, otherChanges], reverted],
  ['one was not reverted', [lower, lower, stored], disputed],
  ['one has the first snapshot', [damaged, damaged, stored], disputed],
  ['one differs from all', [damaged, otherChanges, otherChanges], disputed],
])('S38: the majority contradicts the backup, and %s', async (_, histories, expected) => {
  const { set, writerAt, outcome } = await backedUp(3);
  set(...histories);
  await writerAt(0).take();
  expect(await outcome()).toEqual(expected);
});

test.each([
  ['a lower revision', lower, 'restarted', 0, reverted],
  ['other changes', otherChanges, 'restarted', 0, reverted],
  ['other changes since a compaction', [...lower, 'job=failed'], 'restarted', 3, reverted],
  ['other changes in the same process', otherChanges, 'first', 0, disputed],
  ['the same changes', damaged, 'restarted', 0, disputed],
  ['no changes to compare', damaged, 'restarted', 4, disputed],
])('S38: without other members, etcd has %s', async (_, writes, run, compacted, expected) => {
  const { set, etcds, writerAt, outcome } = await backedUp(1);
  set(writes);
  etcds[0].compacted = compacted;
  await writerAt(0, run).take();
  expect(await outcome()).toEqual(expected);
});

const lowerAndDamaged = damaged.slice(0, 2);
const later = (writes: string[]) => [...writes, 'later=1'];
/** The backup cannot vouch for these: the intact writes, the damaged ones, and a compaction. */
const unvouched = [
  ['a revert', lower, lowerAndDamaged, 0, reverted],
  ['a revert and new writes', later(otherChanges), [...otherChanges, 'later=9'], 0, reverted],
  ['a compaction', later(stored), later(damaged), 5, continued],
] as const;

async function threeAfter(compacted: number, ...histories: (readonly string[])[]) {
  const cluster = await backedUp(3);
  cluster.set(...histories.map((writes) => [...writes]));
  for (const etcd of cluster.etcds) Object.assign(etcd, { compacted, snapshots: 0 });
  return { ...cluster, reads: () => cluster.etcds.map(({ snapshots }) => snapshots) };
}

test.each(unvouched)(
  'S38: a second member shows damage after %s',
  async (_, intact, wrong, compacted, expected) => {
    const { writerAt, outcome, entries } = await threeAfter(compacted, intact, wrong, intact);
    const writer = writerAt(1);
    await writer.take();
    await writer.review();
    expect(await outcome()).toEqual({ ...expected, verdicts: ['1/1-differs', '1/2-damaged'] });
    expect(await entries()).toHaveLength(2);
  },
);

test.each([
  ['a revert', lower, 0, {}, [1, 1, 0]],
  ['a compaction', later(stored), 5, {}, [1, 1, 0]],
  ['a compaction, for an operator', later(stored), 5, { trigger: 'request' }, [1, 1, 0]],
  ['a compaction of stored revisions', later(stored), 4, {}, [1, 0, 0]],
  ['a restart', later(stored), 0, {}, [1, 0, 0]],
])('S36: the members that a snapshot reads after %s', async (_, all, compacted, request, count) => {
  const { writerAt, reads } = await threeAfter(compacted, all, all, all);
  await writerAt(0).take(request);
  expect(reads()).toEqual(count);
});

test('S38: without continuous backup, a compaction causes a second read too', async () => {
  const { config, writerAt, reads } = await threeAfter(5, ...Array(3).fill(later(stored)));
  Object.assign(config, { backupDelayMs: null });
  await writerAt(0).take();
  expect(reads()).toEqual([1, 1, 0]);
});

test('S38: a third member confirms a snapshot that the second one contradicts', async () => {
  const { writerAt, outcome } = await threeAfter(0, lower, lowerAndDamaged, lower);
  await writerAt(0).take();
  expect(await outcome()).toEqual({ ...reverted, verdicts: ['1/1-suspected'] });
});

test.each(['is the first', 'follows a backup that cannot be read'])(
  'S38: a second member shows damage in a snapshot that %s',
  async (when) => {
    const { objects, writerAt, outcome, entries, catalogue } = await threeAfter(
      0,
      stored,
      damaged,
      stored,
    );
    const [{ id, record }] = await entries();
    if (when === 'is the first')
      for (const key of objects.keys) await objects.remove(key, { signal });
    else
      objects.put(recordKey(id), JSON.stringify({ ...record, digests: 'sealed with another key' }));
    catalogue.invalidateRecord(id);
    await writerAt(1).take();
    expect(await outcome()).toMatchObject({ history: 0, verdicts: ['1/1-differs'] });
  },
);

test('S38: a known copy neither confirms a snapshot nor outvotes it', async () => {
  for (const third of [later(damaged), later(stored)]) {
    const { copies, writerAt, outcome } = await threeAfter(5, later(damaged), later(stored), third);
    copies.push(2);
    await writerAt(0).take();
    expect(await outcome()).toMatchObject({ asks: true, offersUndo: false });
  }
});

test.each([0, 1])('S38: a copy that has restarted is known from its sender, %i', async (sender) => {
  const histories = [damaged, stored, sender === 0 ? damaged : stored].map(later);
  const { endpoints, writerAt, outcome } = await threeAfter(5, ...histories);
  endpoints[sender].databaseRecipients = async () => ['2'];
  await writerAt(0).take();
  expect(await outcome()).toMatchObject({ asks: true, offersUndo: false });
});

test('S38: two members that differ start a dispute, which the third one ends', async () => {
  const { clusterIds, writerAt, outcome } = await threeAfter(0, lowerAndDamaged, lower, lower);
  clusterIds.fill('c2', 2);
  const writer = writerAt(0);
  await writer.take();
  expect(await outcome()).toMatchObject({ asks: true, verdicts: ['1/1-suspected'] });
  clusterIds.fill('c1');
  await writer.review();
  expect(await outcome()).toMatchObject({ asks: false });
  expect(await writer.examine()).toEqual(damage('0'));
});

test('S30: a snapshot stops waiting for a second member', async () => {
  const { etcds, writerAt, outcome, reads } = await threeAfter(0, lower, lower, lower);
  onTestFinished(etcds[1].holdSnapshots());
  const timers = vi.spyOn(clock, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  const taking = writerAt(0).take();
  await expect.poll(reads, patience).toEqual([1, 1, 0]);
  for (const [expire] of timers.mock.calls.filter(([, ms]) => ms === 20_000)) expire();
  await expect(taking).resolves.toMatchObject({ kind: 'taken' });
  expect([await outcome(), reads()]).toEqual([reverted, [1, 1, 0]]);
});

test('S38: another cluster has no vote, and the members overrule a dispute later', async () => {
  const { set, clusterIds, writerAt, outcome } = await backedUp(3);
  set(damaged);
  clusterIds.fill('c2', 1);
  const writer = writerAt(0);
  await writer.take();
  expect(await outcome()).toEqual(disputed);
  clusterIds.fill('c1');
  await writer.review();
  await writer.review();
  const verdicts = ['0/1-differs', '0/2-damaged'];
  expect(await outcome()).toEqual({ ...continued, history: 2, verdicts });
});

test('S38: a snapshot asks the members that its change log could not reach', async () => {
  const { set, clusterIds, writerAt, outcome } = await backedUp(3);
  set(otherChanges);
  clusterIds.fill('c2', 1);
  const writer = writerAt(0);
  await writer.follow();
  clusterIds.fill('c1');
  await writer.take();
  expect(await outcome()).toMatchObject({ asks: false, verdicts: ['0/1-damaged'] });
});

test('S38: a member that has become unreachable keeps its measurement', async () => {
  const { set, clusterIds, writerAt, outcome } = await backedUp(3);
  set(otherChanges, otherChanges, otherChanges);
  clusterIds[2] = 'c2';
  const writer = writerAt(0);
  await writer.follow();
  clusterIds.splice(1, 2, 'c2', 'c1');
  await writer.take();
  expect(await outcome()).toEqual(reverted);
});

test('S28: a dispute ends when all members confirm the new history', async () => {
  const { set, clusterIds, writerAt, outcome } = await backedUp(3);
  set(damaged, damaged, damaged);
  clusterIds.fill('c2', 1);
  const writer = writerAt(0);
  await writer.take();
  expect(await outcome()).toEqual(disputed);
  clusterIds.fill('c1');
  await writer.review();
  await expect.poll(outcome, patience).toEqual({ ...disputed, asks: false });
});

test.each(contradictions)('S38: only the damaged member is left: %j', async (writes) => {
  const { set, members, writerAt, outcome } = await backedUp(3);
  set(stored, writes);
  await writerAt(1).take();
  members.splice(0, 3, members[1]);
  await writerAt(1).take();
  expect(await outcome()).toEqual({ ...disputed, verdicts: ['1/1-damaged'] });
});

test('S38: a dispute lasts although the only intact member has copied the others', async () => {
  const { set, writerAt, outcome } = await backedUp(3);
  set(lower, lower, stored);
  const writer = writerAt(0);
  await writer.take();
  await writer.review();
  expect(await outcome()).toMatchObject({ asks: true });
  set(lower, lower, lower);
  await writerAt(0).review();
  expect(await writer.examine()).toEqual({ kind: 'disputed' });
  expect(await outcome()).toEqual(disputed);
});

test('S38: malformed databases are no majority', async () => {
  const { set, writerAt, outcome } = await backedUp(3);
  set(unreadable, unreadable);
  await expect(writerAt(1).take()).resolves.toMatchObject({ kind: 'taken' });
  expect(await outcome()).toEqual({ ...continued, verdicts: ['0/1-differs', '1/1-differs'] });
});

test('S30, S38: if all databases are malformed, the snapshot starts a dispute', async () => {
  const { set, writerAt, outcome } = await backedUp(3);
  set(unreadable, unreadable, unreadable);
  await writerAt(1).take();
  expect(await outcome()).toEqual(disputed);
});

test.each(defects)('S38: one intact member continues the backup: %j', async (writes) => {
  const { set, clusterIds, writerAt, outcome } = await backedUp(3);
  set(stored, writes);
  clusterIds.fill('c2', 2);
  const writer = writerAt(1);
  await writer.take();
  expect(await outcome()).toEqual({ ...continued, verdicts: ['1/1-differs'] });
  clusterIds.fill('c1');
  await writer.review();
  expect(await outcome()).toEqual({ ...continued, verdicts: ['1/1-differs', '1/2-damaged'] });
});

test('S38: the only database is malformed, and the change log continues without it', async () => {
  const { set, writerAt, entries } = await backedUp(1);
  const writer = writerAt(0, 'first');
  await writer.follow();
  set(unreadable);
  await expect(writer.take({ startsLog: true })).rejects.toThrow('is malformed');
  await expect(writerAt(0).take({ trigger: 'request' })).rejects.toThrow('is malformed');
  expect(await writer.store('later=1')).toMatchObject({ revision: 5 });
  expect(await entries()).toHaveLength(1);
});

test('S30, S38: without a change log, a malformed database starts a dispute', async () => {
  const { set, writerAt, outcome } = await backedUp(1);
  set(unreadable);
  await writerAt(0).take();
  expect(await outcome()).toEqual(disputed);
});

test('S38: members that have copied a damaged one are no majority', async () => {
  const { set, writerAt, outcome } = await backedUp(3);
  set(stored, damaged);
  await writerAt(1).take();
  set(damaged, damaged, damaged);
  const writer = writerAt(0);
  await writer.take();
  await writer.review();
  expect(await outcome()).toEqual({ ...disputed, verdicts: ['1/1-damaged'] });
});

test.each([
  ['the same changes', damaged, { asks: true }],
  ['other changes', otherChanges, { asks: true }],
  ['a lower revision', lower, reverted],
])('S38: a voter is missing, and the majority has %s', async (_, writes, expected) => {
  const { set, clusterIds, writerAt, outcome } = await backedUp(3);
  set(writes, writes, stored);
  clusterIds[2] = 'c2';
  await writerAt(0).take();
  expect(await outcome()).toMatchObject(expected);
});

test('S28: a missing voter ends the dispute if it returns with the majority’s data', async () => {
  const { set, clusterIds, writerAt, outcome } = await backedUp(3);
  set(otherChanges, otherChanges, otherChanges);
  clusterIds[2] = 'c2';
  const writer = writerAt(0);
  await writer.take();
  clusterIds.fill('c1');
  await writer.review();
  expect(await outcome()).toEqual(reverted);
});

test('S1: a member without quorum is not measured, because it may be lagging', async () => {
  const { writerAt, endpoints } = await threeAfter(0, stored, lower, stored);
  endpoints[1].linearizableRead = () => Promise.reject(new Error('timeout'));
  expect(await writerAt(0).examine()).toEqual({ kind: 'intact' });
});

test('S38: a disputed history condemns nobody, and the backup follows it', async () => {
  const { writerAt, outcome } = await threeAfter(0, damaged, damaged, stored);
  await writerAt(0).take();
  const writer = writerAt(2);
  expect(await writer.examine()).toEqual({ kind: 'disputed' });
  expect(await writer.follow()).toMatchObject({ verifiedRevision: 4 });
  expect(await outcome()).toEqual(disputed);
});

test('S38: a lower revision at the same applied index makes the writer look', async () => {
  const { raft, writerAt, outcome, reads } = await threeAfter(0, stored, lower, stored);
  const writer = writerAt(0);
  await writer.review();
  expect(reads(), 'a member that lags is not read').toEqual([0, 0, 0]);
  raft.isIdle = true;
  await writer.review();
  expect(await outcome()).toEqual(continued);
});

test('S38: the backup has followed a member that skipped writes', async () => {
  const { raft, writerAt, outcome } = await threeAfter(0, stored, later(otherChanges), stored);
  raft.isIdle = true;
  await writerAt(0, 'first').review();
  expect(await outcome()).toEqual({ ...disputed, verdicts: ['1/1-suspected'] });
});

test('a comparison leaves no timer that keeps a command from exiting', async () => {
  const { catalogue, endpoints } = await threeAfter(0, stored, damaged, stored);
  const timers = new VirtualClock();
  const arbiter = new Arbiter({
    open: async () => ({ catalogue, keys: [] }),
    otherMembers: pooledMembers({ at: (url) => endpoints[Number(url)] }),
    clock: timers,
    scan,
    onProblem() {},
  });
  const found = await arbiter.examine({ lineage: 'oak', endpoint: endpoints[0], signal });
  expect(found?.judgement).toEqual(damage('1'));
  expect(timers.pendingTimers).toBe(0);

  const reader = new DigestReader({ clock, scan, runOf: undefined });
  const keys = await reader.read(endpoints[0], { from: 4, upTo: 4, signal });
  const snapshot = { endpoint: endpoints[0], keys, sizeBytes: 0, signal };
  expect(await arbiter.confirm(snapshot)).toBe('confirmed');
  expect(timers.pendingTimers).toBe(0);
});

function withClock() {
  const time = { aheadMs: 0 };
  const nowMs = clock.nowMs.bind(clock);
  const spy = vi.spyOn(clock, 'nowMs').mockImplementation(() => nowMs() + time.aheadMs);
  onTestFinished(() => spy.mockRestore());
  return (hours: number) => {
    time.aheadMs += hours * 3_600_000;
  };
}

test('S38: each member is read daily, one at a time, and a snapshot counts', async () => {
  const wait = withClock();
  const { set, writerAt, outcome, reads } = await threeAfter(0, stored, stored, stored);
  const writer = writerAt(0);
  const readsAfter = async (hours: number) => {
    wait(hours);
    await writer.review();
    return reads();
  };
  await writer.take({ replaces: (await writer.take()).id });
  const [own] = reads();
  expect(await readsAfter(0)).toEqual([own, 0, 0]);
  expect(await readsAfter(1)).toEqual([own, 1, 0]);
  expect(await readsAfter(0)).toEqual([own, 1, 1]);
  expect(await readsAfter(20)).toEqual([own, 1, 1]);
  set(stored, damaged);
  await readsAfter(2);
  await readsAfter(0);
  expect(await outcome()).toEqual(continued);
});

test.each([
  ['both others differ', [stored, damaged, damaged], []],
  ['the only other one differs', [stored, damaged, stored], [2]],
])('S38: an unconfirmed history condemns nobody if %s', async (_, histories, missing) => {
  const { set, clusterIds, writerAt, outcome } = await backedUp(3, { isFirstAlone: true });
  set(...histories);
  for (const at of missing) clusterIds[at] = 'c2';
  const writer = writerAt(0, 'first');
  await writer.review();
  await writer.review();
  const { verdicts, ...rest } = await outcome();
  expect({ ...rest, verdicts: verdicts.filter((one) => /damaged|differs/.test(one)) }).toEqual(
    disputed,
  );
});

test('S30: if only a damaged member answers, the backup continues in a dispute', async () => {
  const wait = withClock();
  const { set, clusterIds, writerAt, outcome } = await backedUp(3);
  set(stored, damaged);
  const writer = writerAt(1);
  await writer.take();
  clusterIds.splice(0, 3, 'c2', 'c1', 'c2');
  await expect(writer.take()).rejects.toThrow('needs another member');
  wait(0.02);
  await expect(writer.take()).rejects.toThrow('needs another member');
  await writer.take();
  expect(await outcome()).toEqual({ ...disputed, verdicts: ['1/1-damaged'] });
  await writer.take({ replaces: (await writer.take()).id });
  expect(await outcome()).toEqual({ ...disputed, verdicts: ['1/1-damaged'] });
  clusterIds.fill('c1');
  await writer.review();
  expect(await outcome()).toMatchObject({ history: 2, asks: false, offersUndo: false });
});

test.each([
  ['an intact leader', [stored, stored, stored], false, []],
  ['a damaged leader', [damaged, stored, damaged], true, ['0/1-differs']],
  ['a leader that skipped writes', [lower, stored, lower], true, ['0/1-differs']],
  ['a leader, and was damaged since', [stored, stored, damaged], true, []],
  ['a leader after a revert', [lower, lower, lower], false, []],
])('S38: a learner has copied %s', async (_, histories, isDamaged, verdicts) => {
  const { members, endpoints, writerAt, outcome, reads } = await threeAfter(0, ...histories);
  members[2].learner = true;
  const learner = { endpoint: endpoints[2], voters: members.slice(0, 2), signal };
  expect(await writerAt(2).manager.isDamagedCopy(learner)).toBe(isDamaged);
  expect(await outcome()).toMatchObject({ verdicts });
  if (histories.every((one) => one === stored)) expect(reads()).toEqual([0, 0, 1]);
});

test('S38: the leader stands in for a learner that cannot send its database', async () => {
  const { members, endpoints, writerAt } = await threeAfter(0, damaged, stored, damaged);
  members[2].learner = true;
  endpoints[2].snapshot = () => Promise.reject(new Error('rpc not supported for learner'));
  const learner = { endpoint: endpoints[2], voters: members.slice(0, 2), signal };
  expect(await writerAt(2).manager.isDamagedCopy(learner)).toBe(true);
});

test('S19: a learner is promoted if the backup store is down', async () => {
  const { members, endpoints, objects, writerAt } = await threeAfter(0, damaged, stored, damaged);
  vi.spyOn(objects, 'list').mockImplementation(() => {
    throw new Error('connection refused');
  });
  const learner = { endpoint: endpoints[2], voters: members.slice(0, 2), signal };
  expect(await writerAt(2).manager.isDamagedCopy(learner)).toBe(false);
});

test('S28: a member whose damaged key was overwritten is cleared', async () => {
  const { set, writerAt, outcome } = await backedUp(3);
  set(stored, damaged);
  const writer = writerAt(1);
  await writer.take();
  await writer.follow();
  await writer.store('balance=5');
  await writer.review();
  await expect.poll(outcome, patience).toHaveProperty('verdicts', ['1/1-damaged', '1/2-cleared']);
});

test('S38: both histories are kept until an operator accepts the new one', async () => {
  const { set, objects, writerAt, outcome, entries } = await backedUp(1);
  const [{ id: snapshotId }] = await entries();
  set(damaged);
  const chained = new Set([snapshotId, (await writerAt(0).take()).id]);
  const policy = { allMs: 0, hourlyMs: 0, dailyMs: 0, count: 1 };
  const request = { lineage: 'oak', policy, chained, nowMs: Date.now() };
  const prunedLogs = async () => planRetention({ ...request, entries: await entries() }).unchained;
  expect(await prunedLogs()).toEqual([]);
  await settleDispute(objects, { snapshotId }, { keys: [], signal });
  expect(await prunedLogs()).toEqual([snapshotId]);
  expect(await outcome()).toEqual({ ...disputed, asks: false });
});

test('S38: a stopped member does not replace the backup with damaged data', async () => {
  const { set, writerAt, outcome, saveStopped } = await backedUp(3);
  set(stored, damaged);
  await writerAt(1).take();
  await expect(saveStopped(1)).rejects.toThrow('is damaged');
  set(otherChanges);
  await saveStopped(0);
  expect(await outcome()).toMatchObject({ history: 1, asks: true });
});

test('S38: a second dispute does not let the members end the first', async () => {
  const { clusterIds, etcds, writerAt, outcome } = await threeAfter(0, damaged, damaged, stored);
  await writerAt(0).take();
  clusterIds.fill('c2', 0, 2);
  for (const etcd of etcds) etcd.put('later=1');
  const writer = writerAt(2);
  await writer.take();
  clusterIds.fill('c1');
  await writer.review();
  await writer.take();
  expect(await outcome()).toEqual({ ...disputed, history: 2 });
});

test('S38: a dispute about skipped writes lasts although their sign is overlooked', async () => {
  const { raft, etcds, writerAt, outcome } = await threeAfter(
    0,
    stored,
    later(otherChanges),
    stored,
  );
  raft.isIdle = true;
  const writer = writerAt(0, 'first');
  await writer.review();
  raft.isIdle = false;
  for (const etcd of etcds) etcd.put('x=1', 'y=2');
  await writer.review();
  expect(await writer.examine()).toEqual({ kind: 'disputed' });
  expect(await outcome()).toMatchObject({ history: 1, asks: true });
});

test('S30: the backup continues at once if the side that it has followed is removed', async () => {
  const { members, writerAt, outcome } = await threeAfter(0, stored, damaged, damaged);
  const writer = writerAt(0);
  await writerAt(1).take();
  expect(await writer.examine()).toEqual({ kind: 'disputed' });
  members.splice(1);
  await expect(writer.take()).resolves.toMatchObject({ kind: 'taken' });
  expect(await outcome()).toMatchObject({ history: 2, asks: true });
});

test('S38: provisional damage that has spread is no revert', async () => {
  const { set, clusterIds, copies, writerAt, outcome } = await threeAfter(
    0,
    stored,
    damaged,
    stored,
  );
  clusterIds[2] = 'c2';
  await writerAt(1).take();
  clusterIds.fill('c1');
  set(damaged, damaged, damaged);
  copies.push(0, 2);
  await writerAt(0).take();
  expect(await outcome()).toMatchObject({ asks: true, offersUndo: false });
});

test('S38: a last resort is disputed although the backup has nothing to compare', async () => {
  const wait = withClock();
  const { etcds, clusterIds, writerAt, outcome } = await threeAfter(0, stored, damaged, stored);
  const writer = writerAt(1);
  await writer.take();
  for (const etcd of etcds) Object.assign(etcd, { compacted: 5 }).put('later=1');
  clusterIds.splice(0, 3, 'c2', 'c1', 'c2');
  await expect(writer.take()).rejects.toThrow('needs another member');
  wait(0.02);
  await expect(writer.take()).rejects.toThrow('needs another member');
  await writer.take();
  await writer.review();
  expect(await outcome()).toEqual({ ...disputed, verdicts: ['1/1-damaged'] });
});

test.each([0, 2])('S38: a member and its copy do not confirm the snapshot of %i', async (at) => {
  const histories = [damaged, stored, damaged].map(later);
  const { copies, clusterIds, writerAt } = await threeAfter(5, ...histories);
  copies.push(2);
  clusterIds[1] = 'c2';
  const writer = writerAt(at);
  await writer.take();
  clusterIds.fill('c1');
  expect(await writer.examine()).toMatchObject({ isDisputed: true, sourceIds: ['1'] });
});

test('S38: a history stays confirmed once the members have agreed with it', async () => {
  const { set, copies, writerAt, outcome } = await backedUp(3, { isFirstAlone: true });
  copies.push(2);
  await writerAt(0, 'first').review();
  set(stored, damaged, stored);
  await writerAt(1).take();
  expect(await outcome()).toEqual(continued);
});

test.each([
  [stored.slice(0, 2), true],
  [damaged.slice(0, 2), false],
  // These snapshots also have the write that followed their revision.
  [stored, true],
  [stored.with(2, 'job=open'), false],
])('S38: the log of an older snapshot confirms only one that matches it: %j', async (...row) => {
  const [writes, isConfirmed] = row;
  const backup = await backedUp(3, { isFirstAlone: true });
  const { set, objects, endpoints, clusterIds, writerAt, entries } = backup;
  const { status } = endpoints[1];
  const early = vi.spyOn(endpoints[1], 'status');
  early.mockImplementation(async () => ({ ...(await status()), revision: 3 }));
  // Member 1 stores its first snapshot at the same time, so it lists nothing.
  const listing = vi.spyOn(objects, 'list').mockResolvedValue([]);
  set(stored, writes);
  clusterIds.splice(0, 3, 'c2', 'c1', 'c2');
  await writerAt(1).take();
  listing.mockRestore();
  early.mockRestore();
  set(stored, stored);
  clusterIds.fill('c1');
  expect(await writerAt(0, 'first').examine()).toEqual({ kind: 'intact' });
  const [{ record, isSettled = false }] = await entries();
  expect(record).toMatchObject({ revision: 3, ordinal: 0, isUnconfirmed: true });
  expect(isSettled).toBe(isConfirmed);
});

test.each([
  [damaged.slice(0, 2), { kind: 'contradicted', isDisputed: true }],
  // This snapshot also has writes that the log lacks.
  [[...damaged, 'later=1'], { kind: 'contradicted', isDisputed: true }],
  [stored.slice(0, 2), { kind: 'damaged', memberIds: ['1'] }],
])('S38: a confirmed snapshot vouches only for an older log that matches: %j', async (...row) => {
  const [writes, judgement] = row;
  for (const isAsked of [false, true]) {
    const backup = await backedUp(3, { isFirstAlone: true });
    const { set, objects, endpoints, clusterIds, writerAt, entries, outcome } = backup;
    const { status } = endpoints[1];
    const early = vi.spyOn(endpoints[1], 'status');
    early.mockImplementation(async () => ({ ...(await status()), revision: 3 }));
    // Members 1 and 2 store a first snapshot at the same time, so they list nothing.
    const listing = vi.spyOn(objects, 'list').mockResolvedValue([]);
    set(stored, writes, writes);
    clusterIds[0] = 'c2';
    await writerAt(1).take();
    listing.mockRestore();
    early.mockRestore();
    expect((await entries()).map(({ record }) => record.isUnconfirmed)).toEqual([undefined, true]);
    set(stored, damaged);
    clusterIds.splice(0, 3, 'c1', 'c1', 'c2');
    if (isAsked) {
      await writerAt(1).take();
      expect((await outcome()).asks).toBe(judgement.kind === 'contradicted');
    } else expect(await writerAt(0, 'first').examine()).toMatchObject(judgement);
  }
});

test('S38: a member that was read still counts when the time for the next is up', async () => {
  const { etcds, writerAt, outcome, reads } = await threeAfter(
    5,
    ...[damaged, stored, stored].map(later),
  );
  onTestFinished(etcds[2].holdSnapshots());
  const timers = vi.spyOn(clock, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  const taking = writerAt(0).take();
  await expect.poll(reads, patience).toEqual([1, 1, 1]);
  for (const [expire] of timers.mock.calls.filter(([, ms]) => ms === 20_000)) expire();
  await taking;
  expect(await outcome()).toMatchObject({ asks: true });
});

test('S36: no member is read if etcd has compacted the end of the backup', async () => {
  const { writerAt, reads } = await threeAfter(5, ...[damaged, stored, stored].map(later));
  expect(await writerAt(0).examine()).toEqual({ kind: 'intact' });
  expect(reads()).toEqual([0, 0, 0]);
});

test('S38: a learner that differs is not promoted because the backup store fails', async () => {
  const { members, endpoints, objects, writerAt, reads } = await threeAfter(
    0,
    damaged,
    stored,
    damaged,
  );
  members[2].learner = true;
  const list = objects.list.bind(objects);
  vi.spyOn(objects, 'list').mockImplementation((...call) =>
    reads()[2] > 0 ? Promise.reject(new Error('unavailable')) : list(...call),
  );
  const learner = { endpoint: endpoints[2], voters: members.slice(0, 2), signal };
  expect(await writerAt(2).manager.isDamagedCopy(learner)).toBe(true);
});

test('S38: unverified changes of a member that skipped writes start no dispute', async () => {
  const skipped = [...lower, 'a=1'];
  const intact = [...stored, 'a=1'];
  const { etcds, raft, writerAt, outcome } = await threeAfter(0, intact, skipped, intact);
  raft.isIdle = true;
  const release = etcds[1].holdSnapshots();
  const wrong = writerAt(1);
  const following = wrong.follow();
  await expect.poll(() => etcds[1].snapshots, patience).toBe(1);
  await wrong.manager.storeChanges(signal, { areLast: false });
  for (const etcd of etcds) etcd.put('b=2');
  await expect
    .poll(() => wrong.manager.storeChanges(signal, { areLast: false }), patience)
    .toMatchObject({ revision: 5 });
  release();
  await following;
  const writer = writerAt(0);
  await writer.follow();
  await writer.take();
  expect(await outcome()).toEqual({ ...continued, history: 1 });
});

test.each([
  { third: ['a=1', 'b=2', 'c=3'], agree: true },
  { third: ['a=9', 'b=2'], agree: false },
  { third: ['a=1'], agree: false },
])(
  'S36: one read also compares the writes that the backup lacks: $third',
  async ({ third, agree }) => {
    const { set, endpoints, writerAt } = await backedUp(3);
    set([...stored, 'a=1', 'b=2'], [...stored, 'a=1', 'b=2'], [...stored, ...third]);
    const request = { endpoint: endpoints[0], laterRevision: 6, signal };
    const found = (await writerAt(0).manager.arbiter.examine(request)) ?? expect.unreachable();
    expect(found).toMatchObject({ judgement: { kind: 'intact' }, revision: 4 });
    expect(agreeOnLaterWrites(['0', '1', '2'], found)).toBe(agree);
    expect(agreeOnLaterWrites(['0', '1', 'unread'], found)).toBe(false);
    expect(agreeOnLaterWrites(['0', '1'], { ...found, lowerIds: ['1'] })).toBe(false);
  },
);
