import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readMounts } from '../../../../src/base/files/mounts.ts';
import {
  readMachineMarker,
  writeMachineMarker,
} from '../../../../src/cluster/disk/machine-marker.ts';
import {
  findMissingDisk,
  findMissingStateDisk,
  recordDisk,
} from '../../../../src/cluster/disk/missing-disk.ts';
import { LoopbackBlock } from '../../../support/loopback.ts';

vi.mock('../../../../src/base/files/mounts.ts', { spy: true });

async function directoryIn(parent: string): Promise<string> {
  const directory = await mkdtemp(join(parent, 'e2d-disk-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  return directory;
}

test('S1: a container detects the empty mount point of a disk that is mounted late', async () => {
  const env = { STATE_DIRECTORY: await directoryIn(tmpdir()) };
  const onDisk = { dataDir: await directoryIn('/dev/shm'), env };
  await recordDisk(onDisk);
  expect(await readMachineMarker(onDisk)).toMatchObject({ mountPoint: '/dev/shm', isApart: true });
  expect(await findMissingDisk(onDisk.dataDir, onDisk)).toBeNull();

  const bare = { dataDir: await directoryIn(tmpdir()), env };
  await writeMachineMarker(bare, { isApart: true });
  const missing = { problem: expect.stringContaining('was on a separate disk') };
  expect(await findMissingDisk(bare.dataDir, bare)).toMatchObject(missing);
  expect(await findMissingDisk(join(bare.dataDir, 'e2d'), bare)).toMatchObject(missing);
  expect(await findMissingDisk(await directoryIn(tmpdir()), bare)).toBeNull();

  // The marker now has a different port, and nothing shows that it belongs to another node.
  const host = new LoopbackBlock().next();
  await writeMachineMarker(bare, { peerUrl: `http://${host}:2380` });
  const moved = { ...bare, peerUrl: `http://${host}:2390` };
  expect(await findMissingDisk(bare.dataDir, moved)).toMatchObject(missing);
});

test('S24: a stopped node has no missing disk because its marker names a private mount', async () => {
  const env = { STATE_DIRECTORY: await directoryIn(tmpdir()) };
  const dataDir = await directoryIn(tmpdir());
  const stateDir = join(dataDir, 'e2d');
  await writeMachineMarker({ dataDir, env }, { mountPoint: dataDir });
  expect(await findMissingStateDisk(stateDir, env)).not.toBeNull();
  await mkdir(stateDir);
  await writeFile(join(stateDir, 'last-end.json'), '{}');
  expect(await findMissingStateDisk(stateDir, env)).toBeNull();
});

test('S24: a node corrects a marker that names its private mount', async () => {
  const env = { STATE_DIRECTORY: await directoryIn(tmpdir()) };
  const location = { dataDir: await directoryIn(tmpdir()), env };
  await writeMachineMarker(location, { mountPoint: location.dataDir });
  const outside = { mounted: ['/'], listed: [], disks: ['/'] };

  // Outside the service, the mount cannot be told apart from a missing disk.
  vi.mocked(readMounts).mockResolvedValue(outside);
  onTestFinished(() => void vi.mocked(readMounts).mockReset());
  await recordDisk(location);
  expect(await findMissingDisk(location.dataDir, location)).not.toBeNull();

  vi.mocked(readMounts).mockResolvedValue({ ...outside, mounted: ['/', location.dataDir] });
  await recordDisk(location);
  vi.mocked(readMounts).mockResolvedValue(outside);
  expect(await readMachineMarker(location)).toMatchObject({ mountPoint: null });
  expect(await findMissingDisk(location.dataDir, location)).toBeNull();
});
