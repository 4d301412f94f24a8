import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readKeysAt } from '../../../src/adapters/etcd/data-dir/database-keys.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { readFixture, releasesSince050, unpack } from '../../unit/compatibility/releases.ts';

interface State {
  readonly revision: number;
  readonly keys: readonly { key: string; value: string }[];
}

describe.each(releasesSince050)('S35: the verification records of %s', (release) => {
  const recorded = readFixture(release, 'verification.json');

  function openStore(name: string) {
    const directory = unpack(release, 'verification', temporaryDirectory('compatibility'));
    const [store, output] = [join(directory, name), join(directory, 'restored.db')];
    const get = (point: string) =>
      callE2d(
        ...['snapshot', 'get', point, '--output', output, '--json', '--verbose'],
        ...['--snapshot-backup-url', `file://${store}`],
        ...['--snapshot-encryption-key-file', join(directory, 'snapshot.key')],
      );
    return {
      get,
      async expectVerified(point: string, { revision, keys }: State) {
        const { exit, out, err } = await get(point);
        expect(exit, err).toBe(0);
        expect(JSON.parse(out).verifiedRevision).toBe(revision);
        const markOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
        expect(await readKeysAt(output, { revision: Infinity, markOf })).toEqual(
          new Map(keys.map(({ key, value }) => [key, value])),
        );
        rmSync(output);
      },
      removeRecords(kind: string) {
        for (const path of readdirSync(store, { recursive: true, encoding: 'utf8' })) {
          if (path.includes(`-${kind}-`)) rmSync(join(store, path));
        }
      },
    };
  }

  test.each(['plain', 'encrypted'])(
    'a record verifies the %s segment that was stored before the comparison',
    async (name) => {
      const store = openStore(name);
      await store.expectVerified('latest', recorded[name].during);
      // The segment has no digests of its own, so the result above came from the record.
      store.removeRecords('verified');
      expect((await store.get('latest')).err).toContain('code: E2D_CHAIN_UNVERIFIED');
    },
  );

  test('a change log ends where it diverged', async () => {
    const { snapshotId, before, during } = recorded.reverted;
    const store = openStore('reverted');
    await store.expectVerified(`${snapshotId}@${before.revision}`, before);
    expect((await store.get(`${snapshotId}@${during.revision}`)).exit).not.toBe(0);
    await store.expectVerified('latest', during);
  });
});
