import { existsSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scratchBytesLeft } from '../../../../../src/base/preflight/scratch-limit.ts';
import { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';
import { snapshotSourceOf } from '../../../../../src/cluster/backup/snapshots/member-snapshot-source.ts';
import { readPacked } from '../../../../../src/cluster/backup/snapshots/read-packed.ts';
import { SnapshotSpool } from '../../../../../src/cluster/backup/snapshots/snapshot-spool.ts';
import { SpoolFiles } from '../../../../../src/cluster/backup/snapshots/spool-files.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { ScriptedHistory } from '../digests/scripted-history.ts';

const mib = 2 ** 20;
const patience = { timeout: 30_000 };

function filesIn(directory: string): string[] {
  const isInside = (path: string) => existsSync(path) && readlinkSync(path).startsWith(directory);
  return readdirSync('/proc/self/fd')
    .map((fd) => `/proc/self/fd/${fd}`)
    .filter(isInside);
}

/** A scratch volume, of which 384 MiB are reserved. It must be free again after the test. */
function scratch(limitMib = 1024) {
  const [directory, controller] = [temporaryDirectory(), new AbortController()];
  vi.stubEnv('POD_SCRATCH_BYTES', String(limitMib * mib)).stubEnv('E2D_DATA_DIR', directory);
  onTestFinished(async () => {
    controller.abort();
    vi.unstubAllEnvs();
    await vi.waitFor(() => expect(filesIn(directory)).toEqual([]), patience);
  });
  const cancel = (reason: unknown) => controller.abort(reason);
  return { directory, databaseBytes: 0, signal: controller.signal, cancel };
}

/** Reuses its buffer, as the packer does. */
async function* numbered(count: number) {
  const buffer = Buffer.alloc(mib);
  for (let number = 0; number < count; number += 1) yield buffer.fill(number);
}

test('S19: a snapshot that exceeds the scratch space stays within it, and arrives whole', async () => {
  const options = scratch(384 + 40);
  const before = await scratchBytesLeft(options.directory);
  const spool = new SnapshotSpool(options);
  const chunks = spool.of(numbered(48));
  await expect.poll(() => spool.shortage, patience).toContain('too little space');
  expect(before - (await scratchBytesLeft(options.directory))).toBe(16 * mib);
  expect(readdirSync(options.directory)).toEqual([]);
  const arrived: boolean[] = [];
  for await (const chunk of chunks) arrived.push(Buffer.alloc(mib, arrived.length).equals(chunk));
  expect(arrived).toEqual(Array(48).fill(true));
});

test('S19: the spool leaves the space that etcd needs', async () => {
  const files = new SpoolFiles(temporaryDirectory(), 2 ** 52);
  onTestFinished(() => files.close());
  expect(await files.add(Buffer.alloc(1)).catch(String)).toEqual(
    expect.stringContaining('too little space'),
  );
});

test('S19: the spool gives its space back if the disk fills up', async () => {
  const options = scratch();
  new SnapshotSpool(options).of(numbered(1));
  await expect.poll(() => filesIn(options.directory), patience).toHaveLength(1);
  vi.stubEnv('POD_SCRATCH_BYTES', String(200 * mib));
  await expect.poll(() => String(options.signal.reason), patience).toContain('almost full');
});

test('a chunk that was damaged on disk is not uploaded', async () => {
  const directory = temporaryDirectory();
  const files = new SpoolFiles(directory, 0);
  onTestFinished(() => files.close());
  const chunk = await files.add(Buffer.from('1000'));
  writeFileSync(await vi.waitFor(() => filesIn(directory).join()), '9000');
  await expect(chunk.moveTo(Buffer.alloc(4))).rejects.toThrow('is damaged');
});

test.each([true, false])('S20: the spool is encrypted if the backup is: %s', async (encrypts) => {
  const options = scratch();
  const { summary } = await readPacked({
    ...{ ...options, spoolDir: options.directory, place: 's3://b', compression: 'none' },
    source: snapshotSourceOf(new ScriptedHistory('password=hunter2').endpoint),
    scanning: { of: (chunks) => chunks as never },
    key: encrypts ? new SnapshotKey(Buffer.alloc(32, 5)) : null,
  });
  const { storedBytes } = await vi.waitFor(summary, patience);
  const spooled = await vi.waitFor(() => readFileSync(filesIn(options.directory).join()));
  expect(spooled.length).toBe(storedBytes);
  expect(spooled.includes('hunter2')).toBe(!encrypts);
});
