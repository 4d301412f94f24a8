import { createHash } from 'node:crypto';
import { copyFile, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { BootstrapPlan } from '../../../../machines/facts.ts';
import { readDataEnd } from '../../../../src/adapters/etcd/data-dir/data-end.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { chooseOwnData } from '../../../../src/cluster/restore/choose-snapshot.ts';
import { RestoreStaging } from '../../../../src/cluster/restore/staging.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { binaries, type Snapshot, takeSnapshot } from './offline/snapshots.ts';

const { signal } = new AbortController();
const localMember = { name: 'n1', peerUrl: 'http://127.0.0.1:2380' };
let snapshot: Snapshot;
let sha256: string;

beforeAll(async () => {
  const recordWith = (limit: string) =>
    JSON.stringify({
      lineage: 'l-1',
      requiredSize: 1,
      settings: { flags: { 'max-txn-ops': limit } },
    });
  snapshot = await takeSnapshot({
    puts: [
      ['/_e2d/cluster', recordWith('200')],
      ['/_e2d/cluster', recordWith('300')],
      ['/user/cluster', recordWith('400')],
    ],
  });
  sha256 = createHash('sha256')
    .update(await readFile(snapshot.file))
    .digest('hex');
});
afterAll(() => snapshot.clear());

async function createStaging(etcdBinaries = binaries) {
  const dataDir = temporaryDirectory('staging');
  const open = () =>
    new RestoreStaging({ dataDir, clock: systemClock, binaries: async () => etcdBinaries });
  const staging = open();
  await staging.ensureDirectory();
  const fetched = join(staging.directory, 'fetched');
  await copyFile(snapshot.file, fetched);
  return { dataDir, open, staging, fetched };
}

function planOf(id: string): BootstrapPlan {
  const members = [{ nodeId: 'a', ...localMember }];
  return { id, coordinator: 'a', members, snapshot: { id: 'one', sha256, revision: 1 } };
}

test('the plan that follows a cancelled one needs no second download', async () => {
  const { dataDir, staging, fetched } = await createStaging();
  await staging.keep(fetched, sha256);
  await staging.stage({ plan: planOf('p-1'), ...localMember }, { signal });
  const plan = planOf('p-2');
  await staging.removeAllExcept([plan], sha256);
  await staging.stage({ plan, ...localMember }, { signal });
  await staging.install(plan);
  expect(await readdir(dataDir)).toEqual(['member']);
});

test('a rollback removes the download once it is staged, and the staged data stays', async () => {
  const { staging, fetched } = await createStaging();
  await staging.keep(fetched, sha256);
  expect(await staging.admit({ id: 'one', sha256 }, { signal })).toMatchObject({
    sha256,
  });
  expect(await staging.hasContent(sha256)).toBe(true);
  const plan = { ...planOf('p-1'), snapshot: { id: 'one', sha256, revision: 1, replaces: 'l-1' } };
  await staging.stage({ plan, ...localMember }, { signal });
  expect(await staging.hasContent(sha256)).toBe(false);
  expect(await readdir(staging.directory)).toEqual(['p-1']);
  // The plan is already staged, so the downloaded snapshot is not needed.
  await staging.stage({ plan, ...localMember }, { signal });
});

test('a new process distrusts an earlier download, but reuses earlier staged data (S4)', async () => {
  const { open, staging, fetched } = await createStaging();
  await staging.keep(fetched, sha256);
  const later = open();
  expect(await later.hasContent(sha256)).toBe(false);
  await expect(later.stage({ plan: planOf('p-1'), ...localMember }, { signal })).rejects.toThrow(
    'is not staged',
  );
  await staging.stage({ plan: planOf('p-1'), ...localMember }, { signal });
  expect(await later.hasStaged(planOf('p-1'))).toBe(true);
  expect(await later.settingsOf(planOf('p-1'), signal)).toEqual({
    flags: { 'max-txn-ops': '300' },
  });
  await later.discard(planOf('p-1'));
  expect(await later.hasStaged(planOf('p-1'))).toBe(true);
});

/** Returns binaries like those of etcd 3.5.9, whose tool cannot bump revisions. */
async function olderBinaries() {
  const dir = temporaryDirectory('older');
  const etcdutl = join(dir, 'etcdutl');
  const tool = binaries.etcdutl ?? binaries.etcdctl;
  const script = `#!/bin/sh\ncase "$*" in *--help*) exit 0;; esac\nexec ${tool} "$@"\n`;
  await writeFile(etcdutl, script, { mode: 0o755 });
  return { ...binaries, etcdutl };
}

test('S5: the plan decides whether all members bump revisions or none', async () => {
  const [newer, older] = [await createStaging(), await createStaging(await olderBinaries())];
  for (const { staging, fetched } of [newer, older]) await staging.keep(fetched, sha256);
  const chosen = await older.staging.admit({ id: 'one', sha256 }, { signal });
  expect(chosen.jumps).toBe(0);
  expect(await newer.staging.admit({ id: 'one', sha256 }, { signal })).not.toHaveProperty('jumps');
  await expect(
    older.staging.stage({ plan: planOf('p-1'), ...localMember }, { signal }),
  ).rejects.toThrow('does not support --bump-revision');
  const plan = { ...planOf('p-2'), snapshot: chosen };
  for (const { staging } of [newer, older]) {
    await staging.stage({ plan, ...localMember }, { signal });
    const { revision } = await readDataEnd(join(staging.directory, plan.id, 'member'));
    expect(revision).toBe(chosen.revision);
  }
});

test('S5: a rebuild from data older than a restore bumps past all revisions seen since', async () => {
  const { dataDir, staging, fetched } = await createStaging();
  await staging.keep(fetched, sha256);
  const plan = { ...planOf('p-1'), snapshot: { id: 'one', sha256, revision: 1, jumps: 0 } };
  await staging.stage({ plan, ...localMember }, { signal });
  await staging.install(plan);
  await staging.ensureDirectory();
  const revisionsSeen = async () => [1_000_000_084];
  const { choice } = await chooseOwnData({ dataDir, binaries, staging, revisionsSeen, signal });
  expect(choice.jumps).toBe(2);
});
