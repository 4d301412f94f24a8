import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findDatabaseDefect } from '../../../src/adapters/etcd/data-dir/check-database.ts';
import { E2dError } from '../../../src/base/errors/e2d-error.ts';
import { leaseEntry } from '../../../src/cluster/restore/builder/stored-form.ts';
import { replayChanges } from '../../../src/cluster/restore/offline/replay-changes.ts';
import { writeBuckets } from '../../support/edit-database.ts';
import { deletion, put, record } from '../../unit/cluster/backup/digests/bolt-pages.ts';
import type { Target } from '../fuzz.ts';

const secret = 'the-secret-value';
const pageSize = 1024;
const { signal } = new AbortController();

async function inDirectory<T>(use: (file: string, workDir: string) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'e2d-fuzz-'));
  return use(join(directory, 'db'), directory).finally(() => rm(directory, { recursive: true }));
}

const original = await inDirectory(async (file) => {
  const later = [4, 5, 6, 7].map((at) => put(at, `key-${at}`, secret.repeat(10 * at)));
  const records = [put(2, 'a', secret, '7'), deletion(3, 'a'), ...later].map(record);
  const key = Object.fromEntries(records.map(([name, value]) => [name.toString('latin1'), value]));
  const granted = leaseEntry({ id: '7', seconds: 60 });
  const lease = { [granted.key.toString('latin1')]: granted.value };
  const vendor = { inner: { name: Buffer.from(secret) } };
  await writeBuckets(file, { alarm: {}, key, lease, meta: {}, vendor }, pageSize);
  return readFile(file);
});

async function* oneChange() {
  const events = [{ kind: 'delete', key: Buffer.from('key-4') } as const];
  yield [{ revision: 8, seen: { fromMs: 0, toMs: 0 }, leases: [], events }];
}

export const databaseBuilder: Target = {
  name: 'database builder',
  corpus: [original],
  secrets: [secret],
  feed: (input, random) =>
    inDirectory(async (file, workDir) => {
      const isOriginal = original.equals(input);
      const bytes = Buffer.from(random.chance(0.3) ? input : original);
      // Most of a page is unused, so other mutations rarely reach its structure.
      for (let count = isOriginal ? 0 : random.integer(1, 4); count > 0; count -= 1) {
        const page = random.integer(3, original.length / pageSize - 1);
        bytes[page * pageSize + random.integer(0, 200)] = random.integer(0, 255);
      }
      await writeFile(file, bytes);
      await replayChanges({
        ...{ file, workDir, signal, changes: oneChange(), integrity: 'pages' },
        binaries: () => Promise.reject(new Error('etcd is needed')),
        forgetBefore: () => Infinity,
      });
      const defect = await findDatabaseDefect(file, signal);
      if (defect !== null) throw new Error(`the result is damaged: ${defect}`);
    }),
  // A broken change log with a cause would be an unexpected error in disguise.
  expected: (error) =>
    error instanceof E2dError &&
    (error.code === 'E2D_SNAPSHOT_CORRUPT' || (error.code === 'E2D_CHAIN_BROKEN' && !error.cause)),
};
