import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { locateEtcd } from '../../../../src/etcd/binaries/locate.ts';
import { walVersions } from '../../../../src/node/restore/offline/wal-versions.ts';
import { cacheDir, etcdVersions } from '../../../support/etcd-versions.ts';
import type { RandomHistory } from '../../../support/random-history.ts';
import {
  base64,
  changeAt,
  enableAuthentication,
  liveHistory,
  methods,
  putOf,
  touchKeysTwice,
} from './live-history.ts';

const { signal } = new AbortController();

/** The newest patch of every minor version whose WAL e2d writes. */
const versions = walVersions.map(
  (minor) => etcdVersions.findLast((version) => version.startsWith(`${minor}.`)) ?? minor,
);

function use(version: string) {
  vi.stubEnv('E2D_ETCD_BIN_DIR', join(cacheDir, version));
  onTestFinished(() => void vi.unstubAllEnvs());
  return locateEtcd({ env: process.env, signal, onProgress: () => undefined });
}

test.each(versions.flatMap((version) => methods.map((method) => [version, method] as const)))(
  'a replay on etcd %s through the %s has the hash of the live etcd',
  async (version, method) => {
    const binaries = await use(version);
    expect(binaries.version).toBe(version);
    const before = (history: RandomHistory) => history.steps(50);
    const { history, hashLike, replay } = await liveHistory(method, { seed: 7, binaries, before });
    await history.steps(100);
    await history.call('kv/put', { key: base64('large'), value: base64('x'.repeat(1_500_000)) });
    await touchKeysTwice(history);
    const last = await history.note();
    await history.close();
    const replaying = { portionBytes: 1_000_000 };
    for (const hash of history.hashes) expect(await hashLike(hash, replaying)).toEqual(hash);
    // Early patch releases could not read a WAL entry of more than 10 MB.
    const value = Buffer.alloc(1_500_000);
    const puts = Array.from({ length: 8 }, (_, index) => ({ ...putOf(`big-${index}`), value }));
    expect(await replay([...history.changes, changeAt(last + 1, puts)])).toBe(last + 1);
  },
);

test.each(methods)('the newest etcd replays through the %s with authentication', async (method) => {
  const binaries = await use(versions.at(-1) ?? '');
  const options = { binaries, before: enableAuthentication, login: 'root:secret' };
  const { replay, serve } = await liveHistory(method, options);
  const leased = changeAt(2, [putOf('a', { leaseId: '5' })], [{ id: '5', grantedSeconds: 600 }]);
  expect(await replay([leased, changeAt(3, [putOf('b')])], { forgetBefore: () => 1 })).toBe(3);
  const found = await serve(async (etcd) => [etcd.hasUsers, await etcd.countKeys()]);
  expect(found).toEqual([true, 2]);
});
