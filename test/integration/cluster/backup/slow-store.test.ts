import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createEtcdEndpoint } from '../../../../src/adapters/etcd/client/create-endpoint.ts';
import {
  createPinnedEndpoint,
  type PinnedEndpoint,
} from '../../../../src/adapters/etcd/client/pinned-endpoint.ts';
import { openFileStore } from '../../../../src/adapters/object-stores/directory/store.ts';
import { untilAborted } from '../../../../src/adapters/object-stores/retry.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { pause } from '../../../../src/base/clock/pause.ts';
import { DigestReader } from '../../../../src/cluster/backup/digests/digest-reader.ts';
import { SnapshotKey } from '../../../../src/cluster/backup/formats/snapshot-key.ts';
import { unpackSnapshot } from '../../../../src/cluster/backup/formats/unpack-snapshot.ts';
import { dataKey } from '../../../../src/cluster/backup/listing/layout.ts';
import { snapshotSourceOf } from '../../../../src/cluster/backup/snapshots/member-snapshot-source.ts';
import { saveSnapshot } from '../../../../src/cluster/backup/snapshots/save-snapshot.ts';
import { realBackupHost } from '../../../../src/node/real-backup-host.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { type EtcdCluster, startEtcdCluster } from '../../../support/etcd-launcher.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const { signal } = new AbortController();
const key = new SnapshotKey(randomBytes(32));
const value = randomBytes(2 ** 18);
/** 12 MiB, which is more than the buffers on a snapshot's way can hold. */
const keyCount = 48;
const patience = { timeout: 60_000, interval: 250 };

let cluster: EtcdCluster;
let endpoint: PinnedEndpoint;
let client: Etcd3;
let writes = 0;

beforeAll(async () => {
  const flags = [`--quota-backend-bytes=${32 * 2 ** 20}`, '--unsafe-no-fsync'];
  cluster = await startEtcdCluster(1, flags);
  endpoint = createPinnedEndpoint(cluster.member(0).clientUrl, {});
  client = new Etcd3({ hosts: cluster.member(0).clientUrl });
  await rewrite(keyCount);
});

afterAll(async () => {
  endpoint?.close();
  client?.close();
  await cluster?.stop();
});

/** Rewrites the keys in turn. The database keeps its size, unless a stream is open. */
async function rewrite(count: number): Promise<void> {
  for (const end = writes + count; writes < end; writes += 1) {
    const { header } = await client.put(`/${writes % keyCount}`).value(value);
    if (writes % 4 === 0) await client.kv.compact({ revision: header.revision, physical: true });
  }
}

/** Starts a snapshot to a backup store that takes no data before `resume`. */
async function saveSlowly() {
  const store = openFileStore(temporaryDirectory());
  const create = store.objects.create.bind(store.objects);
  let resume = () => undefined;
  let isUploading = false;
  const resumed = new Promise((resolve) => {
    resume = () => void resolve(null);
  });
  store.objects.create = async (name, body, bounds) => {
    isUploading ||= name.endsWith('.gz');
    if (isUploading) await untilAborted(resumed, bounds.signal);
    return create(name, body, bounds);
  };
  const stateDir = temporaryDirectory();
  const node = { dataDir: stateDir, env: {} };
  const onProgress = vi.fn();
  const saving = saveSnapshot({
    ...realBackupHost({ clock: systemClock, stateDir, node, binaries: vi.fn() }).environment,
    ...{ source: snapshotSourceOf(endpoint), store, key, signal, onProgress },
    describe: { lineage: 'oak' } as never,
    compression: 'none',
    past: { newest: null, isInDoubt: false },
    wallTime: () => new Date(),
  });
  await vi.waitUntil(() => isUploading, patience);
  return { saving, resume, store, onProgress };
}

function withoutScratchSpace(): void {
  vi.stubEnv('POD_SCRATCH_BYTES', '0').stubEnv('E2D_DATA_DIR', temporaryDirectory());
  onTestFinished(() => void vi.unstubAllEnvs());
}

test('S19: etcd accepts writes while a snapshot waits for a slow backup store', async () => {
  const { saving, resume, store, onProgress } = await saveSlowly();
  await expect.poll(() => endpoint.transfers(), patience).toBe(0);
  await rewrite(2 * keyCount);
  expect(onProgress, 'nothing is uploaded yet').not.toHaveBeenCalled();
  resume();
  const { id, content } = await saving;
  const options = { to: join(temporaryDirectory(), 'db'), keys: [key], signal };
  const unpacked = await unpackSnapshot(await store.objects.read(dataKey(id), { signal }), options);
  expect(unpacked.contentSha256).toBe(content.sha256);
  expect(onProgress.mock.lastCall).toMatchObject([{ doneBytes: content.sizeBytes }]);
});

test('S19: without scratch space, each attempt ends before etcd reaches its quota', async () => {
  withoutScratchSpace();
  for (const _ of ['first', 'second']) {
    const onError = vi.fn();
    (await saveSlowly()).saving.catch(onError);
    while (onError.mock.calls.length === 0) await Promise.all([rewrite(1), setTimeout(600)]);
    expect(String(onError.mock.lastCall)).toMatch(/its quota .* cannot buffer .* little space/);
    await expect.poll(() => endpoint.transfers(), patience).toBe(0);
    await rewrite(keyCount);
  }
}, 180_000);

test('S19: a slow read of the digests gives way to a defragmentation', async () => {
  const add = vi.fn((stop: AbortSignal) => pause(600_000, systemClock, stop));
  const reader = new DigestReader({
    clock: systemClock,
    scan: (options) => ({ add: () => add(options.signal), finish: vi.fn(), discard: vi.fn() }),
  });
  const reading = reader.read(endpoint, { from: 1, upTo: 1, signal }).catch((error) => error);
  await vi.waitUntil(() => add.mock.calls.length, patience);
  await client.maintenance.defragment();
  expect(await reading).toMatchObject({ name: 'EtcdError', code: 'unavailable' });
});

/** Once the pipe exists, link(2) blocks its thread as on a hung share. */
const hangingLink = (pipe: string) => `
  const fs = require('node:fs');
  const [pipe, { link }] = [${JSON.stringify(pipe)}, fs.promises];
  fs.promises.link = (...args) => {
    if (!fs.existsSync(pipe)) return link(...args);
    fs.writeFileSync(pipe + '.hangs', '');
    return fs.promises.open(pipe, 'r');
  };
  require('node:module').syncBuiltinESMExports();`;

test('S30: e2d backup exits although its share hangs, and says what may be missing', async () => {
  const directory = temporaryDirectory();
  const [pipe, preload] = [join(directory, 'pipe'), join(directory, 'preload.cjs')];
  writeFileSync(preload, hangingLink(pipe));
  const backup = new BackupProcess(
    ['--etcd-endpoints', endpoint.url, '--snapshot-backup-url', `file://${temporaryDirectory()}`],
    { NODE_OPTIONS: `--require ${preload}`, E2D_SNAPSHOT_VERIFY_INTERVAL: '0' },
  );
  onTestFinished(() => backup.destroy());
  const { revision } = await endpoint.status();
  await backup.hasStored(revision);
  execFileSync('mkfifo', [pipe]);
  await client.put('/unstored').value('x');
  await backup.until('the share hangs', async () => existsSync(`${pipe}.hangs`));
  // The second signal saves the test the wait for the deadline.
  backup.signal('SIGTERM');
  await backup.until('e2d stops', async () =>
    (await backup.report()).node.state.includes('finishing'),
  );
  await backup.end();
  expect(backup.log).toContain(`Writes after revision ${revision} may be missing`);
}, 180_000);

test('S19: a full database gets its snapshot, although rejected writes use pages', async () => {
  withoutScratchSpace();
  const fill = async () => {
    for (;;) await client.put('/fill').value(value);
  };
  await expect(fill()).rejects.toThrow('space exceeded');
  expect((await endpoint.status()).alarms).toMatchObject([{ kind: 'nospace' }]);
  const { saving, resume } = await saveSlowly();
  // The other client's circuit breaker would hold these writes back.
  const writer = createEtcdEndpoint(endpoint.url);
  onTestFinished(() => writer.close());
  for (let count = 0; count < 10; count += 1)
    await Promise.all([
      expect(writer.put('/fill', 'x')).rejects.toMatchObject({ code: 'no-space' }),
      setTimeout(250),
    ]);
  resume();
  await saving;
});
