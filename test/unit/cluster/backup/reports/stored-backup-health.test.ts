import { expect, test } from 'vitest';
import { aliveRecordKey } from '../../../../../machines/backup/graph/alive-records.ts';
import { nameOfRetiredKey } from '../../../../../machines/backup/key-change.ts';
import {
  memberVerdictKey,
  settledDisputeKey,
} from '../../../../../machines/backup/verdict-records.ts';
import { checkAge, renderAge } from '../../../../../src/cli/snapshot/verify-age.ts';
import { BackupReader } from '../../../../../src/cluster/backup/listing/backup-reader.ts';
import { restoreTestKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';
import { goKey } from '../formats/samples.ts';
import { buildRestoreTest } from '../listing/build-entries.ts';

const hours = 3_600;

/** Allows an age of five minutes. */
async function checkAt(store: BackupFixture, atSecond: number, lineage: string | null = null) {
  const query = { maxAgeMs: 300_000, nowMs: second(atSecond), lineage };
  const report = await checkAge(await store.reader(), query);
  return { ...report, text: renderAge(report) };
}

async function loggedTo30(overrides = {}) {
  const store = new BackupFixture();
  const first = store.snapshot(10, overrides);
  await store.log(first, 30);
  const idleAt = (count: number) => store.record(first, { kind: 'idle', atMs: second(count) });
  return { store, first, idleAt };
}

function external(sequence: number, clusterId: string, host = 'a') {
  const origin = { sequence, clusterId, endpoints: [`http://${host}:2379`] };
  return { lineage: `l${sequence}`, external: origin };
}

test('the age counts from the newest snapshot, segment or idle record, and nothing is written', async () => {
  const { store, idleAt } = await loggedTo30();
  const earlierCalls = store.objects.calls.length;
  expect((await checkAt(store, 330)).text).toBe(
    'Backup: healthy, last backed up 5m ago (2026-11-21T10:30:30Z, revision 30, allowed age 5m)\n',
  );
  expect(await checkAt(store, 331)).toMatchObject({ healthy: false });
  store.snapshot(30, { takenAtMs: second(400) });
  expect(await checkAt(store, 700)).toMatchObject({ healthy: true });
  idleAt(900);
  expect(await checkAt(store, 1_000)).toMatchObject({ clusters: [{ ageMs: 100_000 }] });
  const calls = store.objects.calls.slice(earlierCalls);
  expect(calls.filter((call) => !/^(list|read) /.test(call))).toEqual([]);
});

test('without a change log, it says that an idle cluster looks the same', async () => {
  const store = new BackupFixture();
  expect((await checkAt(store, 0)).text).toContain('UNHEALTHY, the backup store has no snapshots');
  store.snapshot(10);
  const { text } = await checkAt(store, 1_000);
  expect(text).toMatch(/UNHEALTHY.*\n.*an idle cluster and a stopped backup look alike/);
});

test('S24: a time in the future does not hide a stopped backup', async () => {
  const { store, first, idleAt } = await loggedTo30();
  idleAt(8 * hours);
  expect(await checkAt(store, 100), 'one wrong record is no alarm').toMatchObject({
    healthy: true,
  });
  expect((await checkAt(store, hours)).text).toMatch(/UNHEALTHY.*\n.*in the future/);
  for (let count = 0; count < 20; count += 1) idleAt(2 * hours + count * 60);
  expect((await checkAt(store, 2 * hours + 300)).text).toContain('UNHEALTHY, its age is unknown');
  const seen = { fromMs: second(40), toMs: second(40) };
  await store.segment(first, [{ value: 'after the correction', seen }]);
  expect(await checkAt(store, 8 * hours)).toMatchObject({ healthy: false });
});

test('a failed restore test is unhealthy, as in status', async () => {
  const { store, first } = await loggedTo30();
  const failed = JSON.stringify(buildRestoreTest('failed'));
  store.objects.put(restoreTestKey(first.id, second(35)), failed);
  expect((await checkAt(store, 40)).text).toMatch(/UNHEALTHY.*\n.*failed its restore test/);
});

test('a failed restore test still counts after e2d backup has restarted', async () => {
  const { store, first } = await loggedTo30(external(1, 'c'));
  store.objects.put(
    restoreTestKey(first.id, second(35)),
    JSON.stringify({ ...buildRestoreTest('failed'), provenAt: new Date(second(35)).toISOString() }),
  );
  const { lineage, external: origin } = external(2, 'c');
  store.snapshot(100, {
    lineage,
    external: { ...origin, series: { name: 'l1', sinceMs: second(10) } },
  });
  expect((await checkAt(store, 110)).text).toMatch(/UNHEALTHY.*\n(.*\n)*.*failed its restore test/);
});

test('S33: the backups of a copy do not hide that those of its original have stopped', async () => {
  const { store, first, idleAt } = await loggedTo30();
  const parent = { lineage: 'oak', snapshotId: first.id, revision: 30, isByHand: true as const };
  store.snapshot(1_000, { lineage: 'copy', parent });
  expect((await checkAt(store, 1_000)).text).toMatch(/lineage oak: UNHEALTHY(.*\n)*.*--lineage/);
  expect(await checkAt(store, 1_000, 'copy')).toMatchObject({ healthy: true });
  store.objects.put(aliveRecordKey({ lineage: 'oak', other: 'copy', number: 1 }), '{}');
  expect(await checkAt(store, 1_000)).toMatchObject({
    healthy: false,
    clusters: [{ lineage: 'oak' }],
  });
  idleAt(5_000);
  expect(await checkAt(store, 5_000), 'a known copy may stop').toMatchObject({ healthy: true });
});

test('a restored cluster continues the backup of its parent', async () => {
  const { store, first } = await loggedTo30();
  const parent = { lineage: 'oak', snapshotId: first.id, revision: 30 };
  store.snapshot(1_000, { lineage: 'elm', parent });
  expect(await checkAt(store, 1_000)).toMatchObject({
    healthy: true,
    clusters: [{ lineage: 'elm' }],
  });
});

test('S33: e2d backup continues across restarts and restores, but not in another cluster', async () => {
  const { store } = await loggedTo30(external(1, 'c1'));
  store.snapshot(1_000, external(2, 'c1'));
  expect(await checkAt(store, 1_000)).toMatchObject({ healthy: true });
  expect(await checkAt(store, 1_000, 'l1')).toMatchObject({ healthy: true });
  store.snapshot(2_000, external(3, 'c2'));
  expect(await checkAt(store, 2_000)).toMatchObject({ healthy: true });
  store.snapshot(3_000, external(4, 'c3', 'b'));
  expect(await checkAt(store, 3_000)).toMatchObject({ healthy: false });
});

test('S33: a clone does not hide that the backup of its original has stopped', async () => {
  const { store, first } = await loggedTo30(external(1, 'c1'));
  await store.log(first, 300);
  const clone = store.snapshot(20, external(2, 'c1'));
  for (const count of [100, 200, 300, 2_000])
    store.record(clone, { kind: 'idle', atMs: second(count) });
  expect(await checkAt(store, 2_000)).toMatchObject({
    healthy: false,
    clusters: [{ lineage: 'l1' }],
  });
});

test('S38: a disputed backup is unhealthy until the dispute is settled', async () => {
  const store = new BackupFixture();
  const { id: snapshotId } = store.snapshot(10);
  const contradiction = { snapshotId, hasMajority: false, isRevert: false, isDisputed: true };
  store.snapshot(20, { ordinal: 1, contradiction });
  expect((await checkAt(store, 30)).text).toMatch(/UNHEALTHY.*\n.*the backup is disputed/);
  store.objects.put(settledDisputeKey(snapshotId), '{}');
  expect(await checkAt(store, 30)).toMatchObject({ healthy: true });
});

test('S38: the backup is unhealthy while a member counts as damaged', async () => {
  const store = new BackupFixture();
  const voter = { learner: false, peerUrls: [], clientUrls: [] };
  const members = ['a', 'b', 'c'].map((id) => ({ ...voter, id, name: id }));
  store.snapshot(10, { clusterId: 'c1', members });
  const verdict = { clusterId: 'c1', memberId: 'b', number: 1, kind: 'damaged' };
  store.objects.put(memberVerdictKey(verdict), '{}');
  expect((await checkAt(store, 30)).text).toMatch(
    /UNHEALTHY.*\n.*the data of b is damaged.*on a machine that writes the backup/,
  );
  store.objects.put(memberVerdictKey({ ...verdict, number: 2, kind: 'cleared' }), '{}');
  expect(await checkAt(store, 30)).toMatchObject({ healthy: true });
});

test('S34: a changed key fails the check of a caller that has only some of the keys', async () => {
  const [store, key] = [new BackupFixture(), await goKey()];
  const keyId = 'a'.repeat(key.id.length);
  store.snapshot(10, { encryptionKeyId: keyId });
  store.snapshot(20, { encryptionKeyId: key.id });
  const checkWithKey = async () => {
    const view = { catalogue: new Catalogue(store.objects.open(null)), keys: [key] };
    const backup = await BackupReader.open(view, { signal: new AbortController().signal });
    return renderAge(
      await checkAge(backup, { maxAgeMs: 300_000, nowMs: second(30), lineage: null }),
    );
  };
  expect((await checkAt(store, 30)).text).toMatch(
    /healthy.*\n.*key has changed.*lacks keys .*each/,
  );
  expect(await checkWithKey()).toMatch(/UNHEALTHY.*\n.*lacks key a+: pass it /);
  store.objects.put(nameOfRetiredKey({ keyId, upToMs: second(10) }), '{}');
  expect(await checkWithKey()).toContain('Backup: healthy');
});
