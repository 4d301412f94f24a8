import { createHash } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { snapshotsWithoutKey } from '../../../machines/backup/key-change.ts';
import { possiblyForked } from '../../../machines/backup/possible-forks.ts';
import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { readKeysAt } from '../../../src/adapters/etcd/data-dir/database-keys.ts';
import { openFileStore } from '../../../src/adapters/object-stores/directory/store.ts';
import { keyFromFile } from '../../../src/cluster/backup/formats/snapshot-key.ts';
import { Catalogue } from '../../../src/cluster/backup/listing/read-catalogue.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { readFixture, releasesSince060, unpack } from './releases.ts';

interface State {
  readonly revision: number;
  readonly keys: readonly { key: string; value: string }[];
}

/** One backup store of `records.tar.gz`. It is read with the key file, or without a key if null. */
function openStore(release: string, name: string, keyName: string | null = 'snapshot.key') {
  const directory = unpack(release, 'records', temporaryDirectory('compatibility'));
  const [store, output] = [join(directory, name), join(directory, 'restored.db')];
  const keyFiles = keyName === null ? [] : [join(directory, keyName)];
  const snapshot = (...args: string[]) =>
    callE2d(
      ...['snapshot', ...args, '--snapshot-backup-url', `file://${store}`, '--json'],
      ...keyFiles.flatMap((file) => ['--snapshot-encryption-key-file', file]),
    );
  const get = (point: string) => snapshot('get', point, '--output', output);

  async function restoredKeys(point: string, revision: number, markOf: (value: Buffer) => string) {
    const { exit, out, err } = await get(point);
    expect(exit, err).toBe(0);
    expect(JSON.parse(out).verifiedRevision).toBe(revision);
    const keys = await readKeysAt(output, {
      revision: Infinity,
      markOf: (bytes) => markOf(Buffer.from(bytes)),
    });
    rmSync(output);
    return Object.fromEntries([...(keys ?? [])].filter(([key]) => !key.startsWith('/_e2d')));
  }

  return {
    snapshot,
    get,
    restoredKeys,
    read: (path: string) => readFileSync(join(store, path), 'utf8'),
    remove: (path: string) => rmSync(join(store, path), { recursive: true }),
    async list() {
      const signers = await Promise.all(keyFiles.map(keyFromFile));
      const catalogue = new Catalogue(openFileStore(store), undefined, signers);
      return catalogue.list({ signal: new AbortController().signal });
    },
    async expectRestored(point: string, { revision, keys }: State) {
      expect(await restoredKeys(point, revision, (value) => value.toString('latin1'))).toEqual(
        Object.fromEntries(keys.map(({ key, value }) => [key, value])),
      );
    },
  };
}

describe.each(releasesSince060)('the backup records of %s', (release) => {
  const recorded = readFixture(release, 'records.json');
  const keyOf = (name: string) => (name.startsWith('plain') ? null : 'snapshot.key');

  test.each(Object.keys(recorded))('the store "%s" has the same listing', async (name) => {
    const { out, err } = await openStore(release, name, keyOf(name)).snapshot('list');
    expect(JSON.parse(out), err).toMatchObject(recorded[name].listed);
  });

  test('a snapshot of format 2 with several chunks has the same keys', async () => {
    const { snapshotId, revision, sha256 } = recorded.keys.large;
    const store = openStore(release, 'keys');
    const { version, content } = JSON.parse(store.read(`${snapshotId}/e2d.json`));
    expect([version, content.sizeBytes > 2 * 2 ** 20]).toEqual([2, true]);
    const hashOf = (value: Buffer) => createHash('sha256').update(value).digest('hex');
    expect(await store.restoredKeys(snapshotId, revision, hashOf)).toEqual(sha256);
  });

  test('S34: a retired key is no longer missing, and still opens its snapshot', async () => {
    const { retiredKeyId, old } = recorded.keys;
    const listing = await openStore(release, 'keys').list();
    const needingOldKey = (known: typeof listing) =>
      snapshotsWithoutKey(known, []).filter(
        ({ record }) => record.encryptionKeyId === retiredKeyId,
      );
    expect(needingOldKey(listing)).toEqual([]);
    expect(needingOldKey({ ...listing, retiredKeys: [] })).toMatchObject([{ id: old.snapshotId }]);
    await openStore(release, 'keys', 'old.key').expectRestored(old.snapshotId, old);
  });

  describe.each(['plain', 'signed'])('in a %s backup store', (kind) => {
    test('S38: a verdict ends the dispute', async () => {
      const store = openStore(release, `${kind}-dispute`, keyOf(kind));
      await store.expectRestored('latest', recorded[`${kind}-dispute`].accepted);
      store.remove('e2d.verdicts');
      expect((await store.get('latest')).err).toContain('the backup is disputed');
    });

    test('S38: the verdicts name the damaged member, and then clear it', async () => {
      const { clusterId, damagedMemberId: memberId, latest } = recorded[`${kind}-replacement`];
      const store = openStore(release, `${kind}-replacement`, keyOf(kind));
      expect((await store.list()).verdicts).toEqual([
        { clusterId, memberId, number: 1, kind: 'damaged' },
        { clusterId, memberId, number: 2, kind: 'cleared' },
      ]);
      await store.expectRestored('latest', latest);
    });

    test("S2: the last member list replaces the snapshot's own", async () => {
      const { membersBefore, membersAfter } = recorded[`${kind}-replacement`];
      const { entries, problems } = await openStore(
        release,
        `${kind}-replacement`,
        keyOf(kind),
      ).list();
      expect(problems).toEqual([]);
      expect(entries[0]).toMatchObject({
        record: { members: membersAfter },
        membersUpdate: { replaced: membersBefore },
      });
    });
  });

  test('S35: a rollback record keeps "latest" from returning the discarded writes', async () => {
    const { lineage, replaces, snapshotId, chosen, discarded } = recorded.rollback;
    const store = openStore(release, 'rollback');
    expect((await store.list()).rollbacks).toEqual([
      { lineage, replaces, snapshotId, revision: chosen.revision, isOutlived: false },
    ]);
    await store.expectRestored(snapshotId, chosen);
    expect((await store.get('latest')).err).toContain(`a rollback to revision ${chosen.revision}`);
    store.remove('e2d.rollback');
    await store.expectRestored('latest', discarded);
  });

  test('S35: a fork marker keeps the snapshots of its ordinal without the key', async () => {
    const store = openStore(release, 'fork');
    await store.expectRestored('latest', recorded.fork.kept);
    // The later snapshot and the change log also show the fork, so both are left out.
    const { entries, forkMarkers } = await store.list();
    const forked = entries.filter(isE2dEntry).slice(-1);
    const keptWith = (markers?: readonly string[]) =>
      possiblyForked(forked, { entries: forked, logs: new Map() }, markers);
    expect([...keptWith(forkMarkers).keys()]).toEqual([recorded.fork.snapshotId]);
    expect(keptWith([]).size).toBe(0);
  });
});
