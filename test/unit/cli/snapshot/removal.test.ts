import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { backupService } from '../../../../src/base/config/backup-service.ts';
import { findCommand, parseInvocation } from '../../../../src/cli/run-cli.ts';
import { keyFromFile } from '../../../../src/cluster/backup/formats/snapshot-key.ts';
import { nights } from '../../../support/built-backup.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { narrowTo } from '../../../support/narrow-terminal.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import {
  buildRecord,
  DAY_MS,
  HOUR_MS,
  objectsOf,
  type RecordOverrides,
} from '../../cluster/backup/listing/build-entries.ts';

/** A backup store with six snapshots from the last hours. Their policy keeps them for a year. */
async function storeOfSix(fields: RecordOverrides = {}) {
  const directory = temporaryDirectory('removal');
  const retention = { allMs: 365 * DAY_MS, hourlyMs: 0, dailyMs: 0, count: null };
  const records = [6, 5, 4, 3, 2, 1].map((hours) =>
    buildRecord({
      takenAtMs: Date.now() - hours * HOUR_MS,
      revision: 100 - hours,
      retention,
      ...fields,
    }),
  );
  for (const [key, content] of records.flatMap((record) => Object.entries(objectsOf(record)))) {
    await mkdir(dirname(join(directory, key)), { recursive: true });
    await writeFile(join(directory, key), content);
  }
  return { store: `file://${directory}`, ids: records.map(({ id }) => id) };
}

/** The arguments of the `--force` command that the output suggests. */
function printedCommand(output: string): readonly string[] {
  const [, command = ''] = /: e2d (.* --force)$/m.exec(output) ?? [];
  return command.split(' ');
}

test('a refused delete prints the full command that forces it', async () => {
  const { store, ids } = await storeOfSix();
  const newest = ids.at(-1) ?? '';
  const call = ['snapshot', 'delete', newest, '--yes', '--snapshot-backup-url', store];
  const refused = await callE2d(...call);
  expect(refused).toMatchObject({ exit: 1, out: '' });
  expect(await callE2d(...printedCommand(refused.err))).toMatchObject({
    exit: 0,
    out: `removed ${newest}\n`,
  });
});

test('a refused prune prints the full command that forces it, also on a narrow terminal', async () => {
  const { store, ids } = await storeOfSix();
  const flags = ['--lineage', 'oak', '--snapshot-backup-url', store, '--snapshot-keep-count', '1'];
  onTestFinished(narrowTo(60));
  const refused = await callE2d('snapshot', 'prune', ...flags);
  expect(refused).toMatchObject({ exit: 1 });
  expect(refused.out).toMatch(new RegExp(`^ID +RESULT\n${ids.at(-1)}  kept\n`));
  const dry = await callE2d('snapshot', 'prune', '--dry-run', ...flags);
  expect(dry.out).toMatch(/To preview it, run: .*--dry-run.* --force$/m);
  const prefix = await callE2d('snapshot', 'prune', ...flags.with(1, 'oa'));
  expect(prefix.out).toContain('of lineage oa. Pass one of these IDs in full: oak.');
  const pruned = await callE2d(...printedCommand(refused.out));
  expect(pruned).toMatchObject({ exit: 0, out: expect.stringContaining('5 removed') });
});

test('S35: prune takes the key that it needs to find a fork in an encrypted backup', async () => {
  const { store } = await storeOfSix();
  const key = join(temporaryDirectory('removal'), 'backup.key');
  const call = ['snapshot', 'prune', '--dry-run', '--lineage=oak', '--snapshot-backup-url', store];
  const prune = () => callE2d(...call, '--snapshot-decryption-key-file', key);
  expect(await prune()).toMatchObject({ exit: 1, err: expect.stringContaining(key) });
  await writeFile(key, randomBytes(32), { mode: 0o600 });
  expect(await prune()).toMatchObject({ exit: 0 });
});

test('S35: prune warns if it lacks the key of a snapshot that it would remove', async () => {
  const key = join(temporaryDirectory('removal'), 'backup.key');
  await writeFile(key, randomBytes(32), { mode: 0o600 });
  const { id } = await keyFromFile(key);
  const { store } = await storeOfSix({ encryptionKeyId: id });
  const call = ['snapshot', 'prune', '--dry-run', '--lineage=oak', '--snapshot-backup-url', store];
  const keepThree = [...call, '--snapshot-keep-count=3'];
  expect(await callE2d(...keepThree)).toMatchObject({
    exit: 0,
    out: expect.stringContaining('3 would be removed'),
    err: expect.stringContaining(`Warning: Encryption key ${id} was not given`),
  });
  const withKey = await callE2d(...keepThree, '--snapshot-decryption-key-file', key);
  expect(withKey).toMatchObject({ exit: 0, err: '' });
  expect(await callE2d(...call, '--snapshot-keep-count=6')).toMatchObject({ exit: 0, err: '' });
});

test('S6: prune removes snapshots of ancestors only with --snapshot-prune-ancestors', async () => {
  const directory = temporaryDirectory('removal');
  const { store, records } = await nights();
  for (const key of store.objects.keys) {
    await mkdir(dirname(join(directory, key)), { recursive: true });
    await writeFile(join(directory, key), store.objects.bytes(key) ?? '');
  }
  const windows = ['all', 'hourly', 'daily'].map((name) => `--snapshot-keep-${name}=60s`);
  const call = ['snapshot', 'prune', '--lineage=l5', `--snapshot-backup-url=file://${directory}`];
  const oldest = join(directory, records[0].id, 'e2d.json');
  expect(await callE2d(...call, ...windows)).toMatchObject({ exit: 0 });
  expect(existsSync(oldest)).toBe(true);
  expect(await callE2d(...call, ...windows, '--snapshot-prune-ancestors')).toMatchObject({
    exit: 0,
    out: expect.stringContaining('Lineage l5 and its ancestors in '),
  });
  expect(existsSync(oldest)).toBe(false);
});

test('prune keeps what the backup service keeps, whatever its settings file says', async () => {
  const { store } = await storeOfSix();
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('E2D_SNAPSHOT_BACKUP_URL', store);
  vi.stubEnv('E2D_SNAPSHOT_KEEP_COUNT', '1');
  const command = findCommand(['snapshot', 'prune']) ?? expect.unreachable();
  const { run } = await command.load();
  const prune = async (...args: string[]) => {
    const { flags } = parseInvocation(command, [`--state-dir=${backupService.stateDir}`, ...args]);
    const given = flags.given.map((one) => ({ ...one, isImplied: one.option === 'state-dir' }));
    const out = vi.fn();
    const terminal = { out, err() {}, errIsTerminal: false };
    const call = { command, commands: [], argument: undefined, args: [], terminal };
    await run({ ...call, flags: { ...flags, given } });
    return out.mock.calls.join();
  };
  expect(await prune('--lineage=oak', '--force')).toContain('0 removed');
  await expect(prune()).rejects.toThrow('service is not running');
});
