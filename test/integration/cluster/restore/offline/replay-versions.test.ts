import { copyFile, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { locateEtcd } from '../../../../../src/adapters/etcd/binaries/locate.ts';
import { readDatabaseHistory } from '../../../../../src/adapters/etcd/data-dir/database-end.ts';
import { readKeysAt } from '../../../../../src/adapters/etcd/data-dir/database-keys.ts';
import { readDatabaseLeases } from '../../../../../src/adapters/etcd/data-dir/database-leases.ts';
import { newestStorageVersion } from '../../../../../src/cluster/restore/builder/stored-form.ts';
import { walVersions } from '../../../../../src/cluster/restore/offline/wal-versions.ts';
import { callE2dJson } from '../../../../support/call-e2d.ts';
import { editDatabase } from '../../../../support/edit-database.ts';
import { cacheDir, etcdVersions } from '../../../../support/etcd-versions.ts';
import { storeLikeEtcdManager } from '../../../../support/foreign-backup.ts';
import { extractRelease, hasCommit, lastReplayingCommit } from '../../../../support/other-e2d.ts';
import type { RandomHistory } from '../../../../support/random-history.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { judgeWithEtcd } from './judge-with-etcd.ts';
import {
  base64,
  changeAt,
  enableAuthentication,
  hashAt,
  liveHistory,
  putOf,
  touchKeysTwice,
} from './live-history.ts';

const { signal } = new AbortController();

/** The newest patch of every minor version whose files e2d writes. A missing one fails its test. */
const versions = walVersions.map(
  (minor) => etcdVersions.findLast((version) => version.startsWith(`${minor}.`)) ?? minor,
);

/** Returns a revision of 12 MB. */
function largeAt(revision: number) {
  const value = Buffer.alloc(1_500_000);
  const puts = Array.from({ length: 8 }, (_, index) => ({ ...putOf(`big-${index}`), value }));
  return changeAt(revision, puts);
}

function withCreateRevisions({ revision, events }: ReturnType<typeof changeAt>) {
  return changeAt(
    revision,
    events.map((event) => ({ ...event, createRevision: revision })),
  );
}

function useVersion(version: string) {
  vi.stubEnv('E2D_ETCD_BIN_DIR', join(cacheDir, version));
  onTestFinished(() => void vi.unstubAllEnvs());
  return locateEtcd({ env: process.env, signal, onProgress: () => undefined });
}

/** `snapshot get` must keep the keys, and need no etcd. */
async function expectExported(file: string, version: string, revision: number): Promise<void> {
  vi.stubEnv('E2D_ETCD_BIN_DIR', undefined);
  const [store, output] = [join(dirname(file), 'store'), join(dirname(file), 'exported.db')];
  const flags = await storeLikeEtcdManager(store, await readFile(file), version);
  const request = ['latest', '--bump-revision', '1000', '--etcd-bin-dir', store];
  const result = await callE2dJson('snapshot', 'get', ...request, '--output', output, ...flags);
  expect(result).toMatchObject({ revision: revision + 1_000 });
  expect(await readDatabaseHistory(output)).toMatchObject({ compactedRevision: revision });
  const keysOf = (path: string) =>
    readKeysAt(path, { revision, markOf: ({ length }) => `${length}` });
  expect(await keysOf(output)).toEqual(await keysOf(file));
}

test('the builder knows no later storage version than these tests run', () => {
  expect(newestStorageVersion).toBe(`${walVersions.at(-1)}.0`);
});

test.each(versions)(
  'a replay on etcd %s through the API or the builder equals the live etcd',
  async (version) => {
    const binaries = await useVersion(version);
    expect(binaries.version).toBe(version);
    const before = async (history: RandomHistory) => {
      await history.steps(50);
      // With the smallest pages, these give the tree three levels.
      const success = Array.from({ length: 300 }, (_, at) => ({
        request_put: { key: base64(`/many/${at}`), value: base64('v'.repeat(at)) },
      }));
      await history.call('kv/txn', { success });
    };
    const options = { seed: 7, binaries, before, shortestTtl: 600 };
    const { history, hashLike, replay, file, snapshot } = await liveHistory('builder', options);
    await history.steps(100);
    await history.call('kv/put', { key: base64('large'), value: base64('x'.repeat(1_500_000)) });
    await history.call('kv/deleterange', { key: base64('large') });
    const recreatedAt = (await history.revision()) + 2;
    await touchKeysTwice(history);
    const last = await history.note();
    await history.close();
    const withLarge = [...history.changes, largeAt(last + 1)];
    for (const method of ['API', 'builder'] as const) {
      for (const hash of history.hashes) {
        expect(await hashLike(hash, { method, batchBytes: 1_000_000 }), method).toEqual(hash);
      }
      expect(await replay(withLarge, { method }), method).toBe(last + 1);
    }
    await expectExported(file, version, last + 1);

    await useVersion(version);
    const pageSize = [65_536, 1_024, 4_096, 16_384][versions.indexOf(version) % 4];
    await editDatabase(snapshot, { pageSize });
    await replay(history.changes, { batchBytes: 1, forgetBefore: () => recreatedAt });
    expect(await readDatabaseHistory(file)).toMatchObject({ compactedRevision: recreatedAt });
    await judgeWithEtcd(file, history, binaries);
  },
);

test.each([
  [versions[0] ?? '', 'builder'],
  [versions.at(-1) ?? '', 'builder'],
  [versions.at(-1) ?? '', 'API'],
] as const)('etcd %s replays through the %s with authentication', async (version, method) => {
  const binaries = await useVersion(version);
  const options = { binaries, before: enableAuthentication, login: 'root:secret' };
  const { replay, file } = await liveHistory(method, options);
  const leased = (revision: number) => changeAt(revision, [putOf(`${revision}`, { leaseId: '5' })]);
  const first = { ...leased(2), leases: [{ id: '5', grantedSeconds: 600 }] };
  expect(await replay([first, largeAt(3), leased(4)], { forgetBefore: () => 2 })).toBe(4);
  const keys = await readKeysAt(file, { revision: 4, markOf: () => '' });
  expect(keys.size).toBe(10);
  if (method === 'builder') await expectExported(file, version, 4);
  expect(await readDatabaseLeases(file)).toEqual(new Map([['5', 600]]));
});

// No bump hides the history on etcd 3.4 and early 3.5 patches. They differ only in large revisions.
test.skipIf(!hasCommit(lastReplayingCommit)).each(versions.slice(0, 2))(
  'S4: 0.5.0 builds the same history on etcd %s',
  async (version) => {
    const binaries = await useVersion(version);
    const source = temporaryDirectory('released');
    extractRelease(lastReplayingCommit, source);
    await copyFile(
      new URL('../../../../../tsconfig.json', import.meta.url),
      join(source, 'tsconfig.json'),
    );
    const released = await import(join(source, 'src/cluster/restore/offline/replay-changes.ts'));
    const before = (history: RandomHistory) => history.steps(20);
    const live = await liveHistory('builder', { binaries, before, shortestTtl: 600 });
    const { history, file, directory: workDir } = live;
    await touchKeysTwice(history);
    await history.steps(60);
    const last = await history.close();
    const small = (first: number, length: number) =>
      Array.from({ length }, (_, at) => changeAt(first + at, [putOf(`small-${at}`)]));
    for (const [batchBytes, more] of [
      [1, []],
      [20_000, small(last + 1, 1_000)],
      [2 ** 27, [largeAt(last + 1), ...small(last + 2, 2)]],
    ] as const) {
      if (version !== versions[0] && batchBytes < 2 ** 27) continue;
      const all = [...history.changes, ...more.map(withCreateRevisions)];
      const options = { batchBytes, forgetBefore: () => Infinity };
      const revision = await live.replay(all, options);
      const hash = () => live.serve((etcd) => hashAt(etcd, revision));
      const built = await hash();
      await copyFile(live.snapshot, file);
      const request = { ...options, file, workDir, binaries, signal, integrity: 'trailer' };
      await released.replayChanges({ ...request, changes: Readable.from([all]) });
      expect(await hash(), `batches of ${batchBytes} bytes`).toEqual(built);
    }
  },
);
