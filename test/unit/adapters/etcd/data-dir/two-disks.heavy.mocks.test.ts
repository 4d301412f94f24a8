import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { attachWal, linkWal } from '../../../../../src/adapters/etcd/data-dir/attach-wal.ts';
import {
  defaultExpiryPolicy,
  expireMovedAside,
} from '../../../../../src/adapters/etcd/data-dir/expire-moved-aside.ts';
import { inspectDataDir } from '../../../../../src/adapters/etcd/data-dir/inspect-data-dir.ts';
import { moveAside, moveIntoPlace } from '../../../../../src/adapters/etcd/data-dir/move-aside.ts';
import { placeWal, settleData } from '../../../../../src/adapters/etcd/data-dir/place-wal.ts';
import { refuseOtherWalDir } from '../../../../../src/cluster/adoption/to-kubelet.ts';
import { ensureWalDir, findWalDiskProblem } from '../../../../../src/cluster/disk/wal-disk.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { walFrame } from '../../../../support/wal-frame.ts';

const machine = vi.hoisted(() => ({
  writesLeft: Infinity,
  mounts: [] as string[],
  appliedIndex: 1,
}));

/** After `writesLeft` changes, every further one fails, as if the process had died. */
vi.mock('node:fs/promises', async (original) => {
  const fs = await original<Record<string, (...args: unknown[]) => Promise<unknown>>>();
  const changes = ['rename', 'rm', 'symlink', 'link', 'copyFile', 'mkdir'].map((name) => [
    name,
    (...args: unknown[]) =>
      --machine.writesLeft < 0 ? Promise.reject(new Error('crashed')) : fs[name]?.(...args),
  ]);
  return { ...fs, ...Object.fromEntries(changes) };
});
vi.mock('../../../../../src/base/files/sync-directory.ts');
vi.mock('../../../../../src/base/files/mounts.ts', async (original) => ({
  ...(await original<object>()),
  mountsIn: async (path: string) => machine.mounts.filter((at) => `${at}/`.startsWith(`${path}/`)),
}));
/** A database here is a file that holds the ID of its member. */
vi.mock('../../../../../src/adapters/etcd/data-dir/database-members.ts', () => ({
  readDatabaseMembers: async (path: string) => [{ id: readFileSync(path, 'utf8') }],
}));
vi.mock('../../../../../src/adapters/etcd/data-dir/database-end.ts', () => ({
  readDatabaseEnd: async () => ({ index: machine.appliedIndex }),
}));
vi.mock('../../../../../src/adapters/etcd/data-dir/bolt-file.ts', () => ({
  readBoltFile: async (path: string) => ({ kind: existsSync(path) ? 'sound' : 'missing' }),
}));

const now = new Date('2026-03-01T00:00:00Z');
const walName = `${'0'.repeat(16)}-${'0'.repeat(16)}.wal`;
let root: string;
const at = (...names: string[]) => join(root, ...names);
const dirs = (walDir: string | null) => ({ dataDir: at('data'), walDir: walDir && at(walDir) });
const wipe = (name: string) => rmSync(at(name), { recursive: true, force: true });

beforeEach(() => {
  root = realpathSync(temporaryDirectory('two-disks'));
  machine.mounts = [];
});
afterEach(() => wipe(''));

function put(path: string, content: Buffer | string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), content);
}

function putWal(directory: string, id: number, index = 1, term = 2): void {
  const metadata = walFrame([0x08, 1, 0x10, 7, 0x1a, 4, 0x08, id, 0x10, 5]);
  const entry = walFrame([0x08, 2, 0x10, 9, 0x1a, 6, 0x08, 0, 0x10, term, 0x18, index]);
  const records = [walFrame([0x08, 4, 0x10, 0]), metadata, entry, Buffer.alloc(256)];
  put(join(directory, walName), Buffer.concat(records));
}

function putMember(member: string, id: number, wal = join(member, 'wal')): void {
  put(join(member, 'snap/db'), `${id}`);
  putWal(wal, id);
}

/** Returns what a starting node finds: the ID of a whole member, `none`, or the problem. */
async function found(walDir: string | null): Promise<string> {
  await settleData(dirs(walDir), now);
  const { data } = await inspectDataDir(at('data'));
  if (data.kind !== 'readable') return 'problem' in data ? data.problem : data.kind;
  expect(readFileSync(at('data/member/snap/db'), 'utf8')).toBe(data.member?.memberId);
  return data.member?.memberId ?? '';
}

async function start(walDir: string | null): Promise<string | null> {
  await settleData(dirs(walDir), now);
  const { etcdWalDir, problem } = await placeWal(dirs(walDir), now);
  expect(problem).toBeNull();
  return etcdWalDir;
}

/** Runs `work` once for each change that it makes, and crashes before that change. */
async function crashEverywhere(
  prepare: () => unknown,
  work: () => Promise<unknown>,
  check: () => Promise<void>,
): Promise<void> {
  for (let writes = 0, hasCrashed = true; hasCrashed; writes += 1) {
    wipe('');
    await prepare();
    machine.writesLeft = writes;
    await work().catch((error) => {
      if (machine.writesLeft >= 0) throw error;
    });
    hasCrashed = machine.writesLeft < 0;
    machine.writesLeft = Infinity;
    await check();
  }
}

const walsIn = (name: string) =>
  readdirSync(at(name), { recursive: true }).filter((one) => `${one}`.endsWith('.wal'));

describe('a change of --wal-dir', () => {
  test.each([
    [null, 'a'],
    ['a', 'b'],
    ['a', null],
  ])('from %s to %s survives a crash at every step', (from, to) =>
    crashEverywhere(
      async () => {
        putMember('data/member', 1);
        await start(from);
      },
      () => placeWal(dirs(to), now),
      async () => {
        expect(await found(to)).toBe('1');
        const wal = await start(to);
        expect(wal && basename(dirname(wal))).toBe(to);
        expect(await found(to)).toBe('1');
        expect(readdirSync(at('data/member'))).toEqual(['snap', 'wal']);
        if (from !== null) expect(walsIn(from)).toEqual([]);
      },
    ),
  );

  test('S27: leaves the WAL in place if it cannot be copied', async () => {
    putMember('data/member', 1);
    put('file', '');
    const placed = await placeWal(dirs('file/wal'), now);
    expect(placed).toEqual({ etcdWalDir: null, problem: expect.stringContaining('is still in') });
    expect(await found(null)).toBe('1');
  });

  test('follows a disk to another mount point', async () => {
    putMember('data/member', 1);
    await start('a');
    renameSync(at('a'), at('b'));
    expect(await found('b')).toBe('1');
  });
});

describe('the WAL of an adopted etcd', () => {
  test('is found without a write, and stays where it is', async () => {
    putMember('data/member', 1, 'a');
    expect((await inspectDataDir(at('data'), 'for-reading', at('a'))).data.kind).toBe('readable');
    expect(readdirSync(at('data/member'))).toEqual(['snap']);
    expect(await start('a')).toBe(at('a'));
  });

  test.each([
    [3, 2, true],
    [2, 3, false],
  ])('that ends at %i is preferred to a copy that ends at %i: %s', async (outer, inner, isUsed) => {
    putMember('data/member', 1);
    putWal('a', 1, outer);
    putWal('data/member/wal', 1, inner);
    expect((await start('a')) === at('a')).toBe(isUsed);
  });

  test.each([
    [3, false],
    [9, true],
  ])('replaces a restored WAL if the database is at %i: %s', async (appliedIndex, isUsed) => {
    machine.appliedIndex = appliedIndex;
    putMember('data/member', 1);
    putWal('a', 1, 9);
    putWal('data/member/wal', 1, 3, 1);
    expect((await start('a')) === at('a')).toBe(isUsed);
    expect((await start('a')) === at('a')).toBe(isUsed);
  });

  test('is unlinked when its disk has the WAL of another member', async () => {
    putMember('data/member', 1, 'a');
    await linkWal(at('data/member'), at('a'));
    putWal('a', 2);
    await attachWal(dirs('a'), now);
    expect(existsSync(at('data/member/wal', walName))).toBe(false);
  });

  test('is never mixed up with that of another member', async () => {
    putMember('data/member', 1, 'a');
    await start('a');
    putWal('a', 2);
    expect(await found('a')).toMatch(/is missing, and only the database/);
    putWal('a', 1);
    expect(await found('a')).toBe('1');
  });
});

describe('a member with two disks', () => {
  beforeEach(async () => {
    putMember('data/member', 1);
    await start('a');
  });

  test('is damaged without its WAL', async () => {
    wipe('a');
    expect(await found('a')).toMatch(/is missing, and only the database/);
  });

  test('is damaged without its database, until the WAL is moved aside', async () => {
    wipe('data');
    expect(await found('a')).toMatch(/is missing, and only its WAL/);
    await moveAside(at('data'), 'reset', now);
    expect(await found('a')).toBe('none');
    expect(walsIn('a')).toHaveLength(1);
  });

  test('shares its WAL with no copy of its data directory', async () => {
    cpSync(at('data'), at('copy'), { recursive: true });
    const copy = { dataDir: at('copy'), walDir: null, env: { STATE_DIRECTORY: at('machine') } };
    expect((await findWalDiskProblem(copy, copy))?.problem).toContain(at('data'));
  });

  test('S3: expires old data from both disks if the WAL disk is full', async () => {
    await moveAside(at('data'), 'restored', now);
    putMember('data/member', 2);
    const inUse = basename((await start('a')) ?? '');
    putWal('a/wal.20260101T000000Z.00000000', 3);
    const policy = { ...defaultExpiryPolicy, minAgeMs: 0 };
    const options = { policy, now, agesFile: at('ages'), walDir: at('a') };
    expect(await expireMovedAside(at('data'), { ...options, freeShare: async () => 1 })).toEqual(
      [],
    );
    const freeShare = async (path: string) => (path.startsWith(at('a')) ? 0 : 1);
    await expireMovedAside(at('data'), { ...options, freeShare });
    expect(readdirSync(at('data'))).toEqual(['member']);
    expect(readdirSync(at('a'))).toEqual(['e2d-wal.json', inUse]);
  });
});

test.each(['data/member/wal', 'data/member'])(
  'a restore keeps a mount at %s in place, and survives a crash at every step',
  async (mount) => {
    machine.mounts = [at(mount)];
    const install = async (time = now) => {
      if (!existsSync(at('data/restoring/member'))) return;
      await moveAside(at('data'), 'restored', time);
      await moveIntoPlace(at('data/restoring/member'), at('data'));
    };
    await crashEverywhere(
      () => {
        putMember('data/member', 1);
        putMember('data/restoring/member', 2);
        mkdirSync(at(mount, 'lost+found'));
      },
      install,
      async () => {
        expect(['1', 'none', '2']).toContain(await found(null));
        await install(new Date(now.getTime() + 1_000));
        expect(await found(null)).toBe('2');
        expect(readdirSync(at(mount))).toContain('lost+found');
        expect(walsIn('data').sort()).toEqual([
          expect.stringMatching(/^member\.\w+\.restored\/wal\/[^/]+$/),
          `member/wal/${walName}`,
        ]);
      },
    );
  },
);

test.each(['data/wal', 'data/disks/wal'])('a --wal-dir at %s is not foreign data', async (wal) => {
  await ensureWalDir(at(wal), at('data'));
  expect(await found(wal)).toBe('none');
  putMember('data/member', 1);
  await start(wal);
  await moveAside(at('data'), 'removed', now);
  expect(await found(wal)).toBe('none');
  mkdirSync(at('data/other'));
  expect(await found(wal)).toMatch(/it contains other$/);
});

test('a static pod gets its etcd back only if its manifest names the WAL in use', () => {
  const manifest = { path: 'etcd.yaml', text: '    - --wal-dir=/mnt/wal\n' };
  expect(() => refuseOtherWalDir(manifest, '/mnt/wal')).not.toThrow();
  expect(() => refuseOtherWalDir(manifest, '/mnt/wal/wal.1')).toThrow('without its WAL');
  expect(() => refuseOtherWalDir(manifest, null)).toThrow('without its WAL');
  expect(() => refuseOtherWalDir({ ...manifest, text: '' }, '/mnt/wal')).toThrow('without its WAL');
});
