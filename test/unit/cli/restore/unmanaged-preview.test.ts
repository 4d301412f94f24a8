import { expect, test } from 'vitest';
import { wrongBackupWarning } from '../../../../machines/unmanaged-restore/wrong-backup.ts';
import type { PreparedRestore } from '../../../../src/cli/restore/unmanaged/prepare.ts';
import { previewWarnings, renderPreview } from '../../../../src/cli/restore/unmanaged/render.ts';
import { memberAt } from '../../../../src/cluster/unmanaged-restore/member.ts';
import type { RestoreRecord } from '../../../../src/cluster/unmanaged-restore/record.ts';

type Evidence = Parameters<typeof wrongBackupWarning>[0];

const peer = (name: string) => ({ name, peerUrls: [`http://${name}:2380`] });
const members = [...'abc'].map(peer);
const running = (names: string, clusterId = 'old') =>
  [...names].map((name) => ({
    name,
    url: `http://${name}:2380`,
    answer: { kind: 'etcd', clusterId, members },
  }));
const lostCluster = {
  ...{ lineage: 'oak', clusterId: 'old', snapshotId: 's', revision: 61, keys: 60 },
  ...{ backedUpAtMs: 0, endedByMs: 0 },
};
const wiped = { clusterId: 'old', dataLoss: { keys: 0, lost: [lostCluster] } };
const successor = { clusterId: 'next', replacedClusters: [lostCluster] };

/** By default, this restores the end of the backup on a member that has exactly that data. */
function restoreWith({ point = {}, local = {}, ...rest }: Record<string, object | boolean>) {
  const prepared = {
    ...{ own: peer('a'), members, peers: members, probed: [], oldQuorum: [], wrongBackup: null },
    ...{ clusterId: 'new', membersFrom: 'point', isFirst: true },
    point: {
      ...{ clusterId: 'old', lineage: 'oak', voters: members, revision: 61, backedUpRevision: 61 },
      ...{ keys: { count: 60 }, records: [], sizeBytes: 1, storeUrl: 's3://b', ...Object(point) },
    },
    local: { clusterId: 'old', hasBackupKeys: true, revision: 61, keyCount: 60, ...Object(local) },
    ...rest,
  } as unknown as PreparedRestore;
  const record = {
    member: { ...memberAt('/data'), ...peer('a'), owner: { uid: 0, gid: 0 } },
    ...{ manifests: { controlPlane: [], etcd: [] }, point: {}, old: null },
  } as unknown as RestoreRecord;
  return [prepared, record] as const;
}

const empty = { hasBackupKeys: false, revision: 2, keyCount: 1 };

test.each<[string, Parameters<typeof restoreWith>[0], string | null]>([
  ['nothing is unusual', {}, null],
  ['the member is ahead of the backup', { local: { revision: 66 } }, 'writes up to revision 66'],
  ['it is a rollback', { local: { revision: 66 }, point: { backedUpRevision: 66 } }, null],
  ['only this member is empty', { local: empty, probed: running('bc') }, 'you need no restore'],
  ['one member has survived', { local: empty, probed: running('c') }, 'may have newer writes'],
  ['all were wiped', { local: empty, probed: running('bc'), point: { records: [wiped] } }, null],
  ['the others were restored without it', { probed: running('bc', 'next') }, 'do not confirm'],
  ['it joins the others', { probed: running('bc', 'new') }, null],
  ['the scheme differs', { own: { name: 'a', peerUrls: ['https://a:2380'] } }, 'peer URL http:'],
  ["etcd's default quota is too small", { point: { sizeBytes: 2 ** 31 } }, 'quota-backend-bytes'],
  ['the store is a directory', { point: { storeUrl: 'file:///b' } }, 'Mount or copy it'],
])('the warnings of the preview if %s', (_, facts, warning) => {
  expect(previewWarnings(...restoreWith(facts))).toEqual(
    warning === null ? [] : [expect.stringContaining(warning)],
  );
});

test('the preview of a late member says that the writes of the others are kept', () => {
  expect(renderPreview(...restoreWith({ probed: running('bc', 'new') }))).toContain(
    'Already restored: b and c. a will join, and their new writes are kept.',
  );
});

test('the preview says what a wiped member has now, and that all of it is discarded', () => {
  expect(renderPreview(...restoreWith({ local: empty }))).toMatch(
    /now has 1 key at revision 2, in cluster old\n.*discarded: all that etcd has now/s,
  );
});

test.each<[string, string, boolean, Partial<Evidence>, boolean]>([
  ['the same cluster', 'old', true, {}, false],
  ['the same ID without the keys', 'old', false, {}, true],
  ['a reported loss', 'old', false, { records: [wiped] }, false],
  ['a cluster of which the backup is a copy', 'next', true, {}, true],
  ['a cluster that was restored from it', 'next', true, { records: [successor] }, false],
  ['a cluster that only shares the store', 'next', false, { records: [successor] }, true],
  ['an earlier attempt', 'next', false, { restoredFrom: 'oak' }, false],
  ['a restore of another lineage', 'next', true, { restoredFrom: 'elm' }, true],
])('whether it doubts the backup with %s', (_, clusterId, hasBackupKeys, evidence, doubts) => {
  const warning = wrongBackupWarning({
    point: { clusterId: 'old', lineage: 'oak' },
    local: { clusterId, hasBackupKeys },
    ...{ records: [], restoredFrom: null, ...evidence },
  });
  expect(warning !== null).toBe(doubts);
});
