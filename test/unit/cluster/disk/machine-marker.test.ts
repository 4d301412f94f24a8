import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  missingMount,
  mountPointOf,
  parseDisks,
  parseFstab,
  parseMountinfo,
} from '../../../../src/base/files/mounts.ts';
import {
  findPreviousDataDir,
  readMachineMarker,
  writeMachineMarker,
} from '../../../../src/cluster/disk/machine-marker.ts';
import { LoopbackBlock } from '../../../support/loopback.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

test('the marker stores the mount, backup store and log position independently', async () => {
  const directory = temporaryDirectory('mark');
  const location = {
    dataDir: join(directory, 'data'),
    env: { STATE_DIRECTORY: join(directory, 'state') },
  };
  expect(await readMachineMarker(location)).toBeNull();
  await writeMachineMarker(location, { mountPoint: '/mnt/disk' });
  const store = { url: 'file:///backup', id: 's1' };
  const reach = { memberId: 'a', clusterId: 'b', index: 9 };
  const [path] = await Promise.all([
    writeMachineMarker(location, { store }),
    writeMachineMarker(location, { reach }),
  ]);
  expect(path.startsWith(join(directory, 'state'))).toBe(true);
  expect(await readMachineMarker(location)).toEqual({
    dataDir: location.dataDir,
    mountPoint: '/mnt/disk',
    isApart: false,
    peerUrl: null,
    store,
    reach,
    edition: 3,
  });
  expect(await readMachineMarker({ ...location, dataDir: join(directory, 'other') })).toBeNull();
});

test('fields that a later e2d added to the marker are preserved', async () => {
  const directory = temporaryDirectory('mark');
  const location = {
    dataDir: join(directory, 'data'),
    env: { STATE_DIRECTORY: join(directory, 'state') },
  };
  const path = await writeMachineMarker(location, { mountPoint: '/mnt/disk' });
  await writeFile(path, JSON.stringify({ ...(await readMachineMarker(location)), ofLater: [7] }));
  await writeMachineMarker(location, { mountPoint: '/mnt/other' });
  const written = JSON.parse(await readFile(path, 'utf8'));
  expect(written).toMatchObject({ mountPoint: '/mnt/other', ofLater: [7] });
});

test('S1: a member whose data dir has a new name is found', async () => {
  const directory = temporaryDirectory('mark');
  const env = { STATE_DIRECTORY: join(directory, 'state') };
  const dataDir = join(directory, 'old');
  const renamed = { dataDir: join(directory, 'new'), env };
  const [peerUrl, other] = ['http://10.0.0.1:2380', 'http://10.0.0.2:2380'];
  const reach = { memberId: 'a', clusterId: 'b', index: 9 };
  const rememberedIn = await writeMachineMarker({ dataDir, env }, { peerUrl, reach });
  expect(await findPreviousDataDir(renamed, peerUrl), 'there is none any more').toBeNull();
  await mkdir(join(dataDir, 'member'), { recursive: true });
  expect(await findPreviousDataDir(renamed, peerUrl)).toEqual({ dataDir, peerUrl, rememberedIn });
  expect(await findPreviousDataDir(renamed, other), 'its address has changed, too').toMatchObject({
    dataDir,
    peerUrl,
  });
  // A trial on this machine may have left a real marker for a usual address.
  const onLoopback = `http://${new LoopbackBlock().next()}:2380`;
  expect(await findPreviousDataDir(renamed, onLoopback), 'a trial beside it').toBeNull();
  expect(await findPreviousDataDir({ dataDir, env }, peerUrl)).toBeNull();
});

test('S2: container nodes with the same data directory path have separate markers', async () => {
  const directory = temporaryDirectory('mark');
  const location = {
    dataDir: join(directory, 'data'),
    env: { STATE_DIRECTORY: join(directory, 'state') },
  };
  const at = (peerUrl: string) => ({ ...location, peerUrl });
  const host = new LoopbackBlock().next();
  const [one, other] = [at(`https://${host}:2380`), at(`https://${host}:12380`)];
  const etcd = createServer((socket) => socket.resume().end()).listen(2380, host);
  onTestFinished(() => void etcd.close());
  await once(etcd, 'listening');
  const positionOf = (memberId: string) => ({ reach: { memberId, clusterId: 'c', index: 9 } });
  // A marker from an older e2d that kept one marker for each data directory.
  const shared = await writeMachineMarker(location, { peerUrl: one.peerUrl, ...positionOf('a') });
  expect(await readMachineMarker(other)).toBeNull();
  expect(await writeMachineMarker(other, positionOf('b'))).not.toBe(shared);
  expect(await writeMachineMarker(one, { mountPoint: '/data' })).toBe(shared);
  expect(await readMachineMarker(one)).toMatchObject({ ...positionOf('a'), mountPoint: '/data' });
  expect(await readMachineMarker(other)).toMatchObject({ ...positionOf('b'), mountPoint: null });
  expect(await readMachineMarker(at('http://10.0.0.9:2380')), 'it has moved').toMatchObject(
    positionOf('a'),
  );
});

test('S1: the marker is found after a port change, unless it belongs to another node', async () => {
  const directory = temporaryDirectory('mark');
  const location = {
    dataDir: join(directory, 'data'),
    env: { STATE_DIRECTORY: join(directory, 'state') },
  };
  const host = new LoopbackBlock().next();
  const at = (port: number) => ({ ...location, peerUrl: `http://${host}:${port}` });
  const markerWith = (mountPoint: string) => expect.objectContaining({ mountPoint });
  await writeMachineMarker(at(2380), { mountPoint: '/first' });
  expect(await readMachineMarker(at(2390))).toEqual(markerWith('/first'));
  // A second node on the machine. Its marker is found by its port, and also after a port change.
  const etcd = createServer((socket) => socket.resume().end()).listen(2380, host);
  await once(etcd, 'listening');
  await writeMachineMarker(at(12380), { mountPoint: '/second' });
  expect(await readMachineMarker(at(12390))).toEqual(markerWith('/second'));
  etcd.close();
  await once(etcd, 'close');
  expect(await readMachineMarker(at(12380))).toEqual(markerWith('/second'));
  expect(await readMachineMarker(at(2380))).toEqual(markerWith('/first'));
});

test('S1: the marker is not stored on the data disk, even if the first directory is on it', async () => {
  const disk = await mkdtemp('/dev/shm/e2d-mark-');
  const machine = temporaryDirectory('mark');
  onTestFinished(async () => {
    for (const directory of [disk, machine]) await rm(directory, { recursive: true });
  });
  const location = { dataDir: join(disk, 'etcd'), env: { STATE_DIRECTORY: `${disk}:${machine}` } };
  const path = await writeMachineMarker(location, { mountPoint: '/dev/shm' });
  expect(path.startsWith(machine)).toBe(true);
  expect(await readMachineMarker(location)).toMatchObject({ mountPoint: '/dev/shm' });
});

test('a damaged marker does not block a node that has data, and is rewritten', async () => {
  const directory = temporaryDirectory('mark');
  const location = {
    dataDir: join(directory, 'data'),
    env: { STATE_DIRECTORY: join(directory, 'state') },
  };
  const path = await writeMachineMarker(location, { mountPoint: '/mnt/disk' });
  await writeFile(path, '');
  await expect(readMachineMarker(location)).rejects.toMatchObject({ code: 'E2D_MARK_DAMAGED' });
  await mkdir(join(location.dataDir, 'member'), { recursive: true });
  expect(await readMachineMarker(location)).toBeNull();
  await writeMachineMarker(location, { mountPoint: '/mnt/disk' });
  expect(await readMachineMarker(location)).toMatchObject({ mountPoint: '/mnt/disk' });
});

describe('mounts', () => {
  const mountinfo = [
    '22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw',
    '30 22 8:17 / /mnt/a\\040disk rw - xfs /dev/sdb1 rw',
  ].join('\n');
  const fstab = [
    '# a comment',
    'UUID=1 / ext4 defaults 0 1',
    'UUID=2 /srv/etcd/ xfs defaults,nofail 0 2',
    'UUID=3 /media/stick vfat noauto 0 0',
    'UUID=4 none swap sw 0 0',
  ].join('\n');

  test('are parsed from mountinfo and fstab', () => {
    expect(parseMountinfo(mountinfo)).toEqual(['/', '/mnt/a disk']);
    expect(parseFstab(fstab)).toEqual(['/', '/srv/etcd']);
  });

  test('S24: a directory that systemd mounts onto itself is not a disk', () => {
    const inService = [
      '20 1 8:1 / / ro - ext4 /dev/sda1 rw',
      '21 20 8:1 /var/lib/e2d /var/lib/e2d rw - ext4 /dev/sda1 rw',
      '22 20 8:2 / /data ro - ext4 /dev/sda2 rw',
      '23 22 8:2 /etcd /data/etcd rw - ext4 /dev/sda2 rw',
      '24 20 8:1 /srv/etcd /var/lib/etcd rw - ext4 /dev/sda1 rw',
    ].join('\n');
    expect(parseDisks(inService)).toEqual(['/', '/data', '/var/lib/etcd']);
  });

  test('a path belongs to the nearest mount point at or above it', () => {
    const mounted = ['/', '/srv', '/srv/etcd'];
    expect(mountPointOf('/srv/etcd/data', mounted)).toBe('/srv/etcd');
    expect(mountPointOf('/srv/etcdata', mounted)).toBe('/srv');
    expect(mountPointOf('/opt', mounted)).toBe('/');
  });

  test('a listed but absent mount is missing for the paths below it', () => {
    const mounts = { mounted: parseMountinfo(mountinfo), listed: parseFstab(fstab) };
    expect(missingMount('/srv/etcd/data', mounts)).toBe('/srv/etcd');
    expect(missingMount('/srv', mounts)).toBeNull();
    expect(missingMount('/srv/etcd', { ...mounts, mounted: ['/', '/srv/etcd'] })).toBeNull();
  });
});
