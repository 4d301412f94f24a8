import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { readKeysAt } from '../../../src/adapters/etcd/data-dir/database-keys.ts';
import { BackupProcess } from '../../support/backup-process.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { EtcdGateway } from '../../support/etcd-gateway.ts';
import { LoopbackBlock } from '../../support/loopback.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { childEnvironment } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';
import {
  readFixture,
  releasesSince030,
  releasesSince050,
  unpack,
} from '../../unit/compatibility/releases.ts';
import { callE2dIn, deadlineMs } from './clients.ts';

let directory: string;
let storeFlags: readonly string[];

async function snapshot(...args: string[]) {
  const { exit, out, err } = await callE2dIn(
    directory,
    'snapshot',
    ...args,
    ...storeFlags,
    '--json',
  );
  expect(exit, err).toBe(0);
  return JSON.parse(out);
}

async function expectRestored(flags: string[], keys: { key: string; value: string }[]) {
  const result = await snapshot('get', ...flags, '--output', 'restored.db');
  const markOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
  expect(await readKeysAt(join(directory, 'restored.db'), { revision: Infinity, markOf })).toEqual(
    new Map(keys.map(({ key, value }) => [key, value])),
  );
  return result;
}

describe.each(releasesSince030)('e2d backup of %s', (release) => {
  const recorded = readFixture(release, 'backup-only.json');

  beforeEach(() => {
    directory = unpack(release, 'backup-only', temporaryDirectory('compatibility'));
    storeFlags = [
      ...['--snapshot-backup-url', `file://${join(directory, 'store')}`],
      ...['--snapshot-encryption-key-file', join(directory, 'snapshot.key')],
    ];
    const own = directory;
    // These callbacks run in reverse order, so the processes of a test have stopped by then.
    onTestFinished(() => rmSync(own, { recursive: true }));
  });

  test('the backup store has the same snapshots and ranges', async () => {
    expect(await snapshot('list')).toMatchObject(recorded.listed);
    // d58f1403 needed a snapshot ID for an earlier lineage. The next test uses both ways.
    const ranges = recorded.ranges.ranges.map((range: object) => ({
      ...range,
      selectBy: 'revision',
    }));
    expect(await snapshot('list', '--ranges')).toMatchObject({ ...recorded.ranges, ranges });
    expect(await snapshot('verify', '--all')).toMatchObject({
      verdicts: recorded.listed.entries.map(() => ({ sound: true })),
      problems: [],
    });
  });

  test('a revision of an earlier lineage has the same keys with and without its snapshot ID', async () => {
    const { snapshotId, fromRevision, toRevision } = recorded.ranges.ranges.at(-1);
    const withId = await snapshot(
      'diff',
      `${snapshotId}@${fromRevision}`,
      `${snapshotId}@${toRevision}`,
    );
    expect(withId.keys).not.toEqual([]);
    expect(await snapshot('diff', `${fromRevision}`, `${toRevision}`)).toEqual(withId);
  });

  for (const { name, time, revision, keys } of recorded.points) {
    test(`a point in time is found in ${name}`, async () => {
      const { verifiedRevision } = await expectRestored(['--to-time', time], keys);
      expect(verifiedRevision).toBe(releasesSince050.includes(release) ? revision : null);
    });
  }

  test('S26: e2d backup continues the lineage that the release handed over', async () => {
    const host = new LoopbackBlock().next();
    const [clientUrl, peerUrl] = [`http://${host}:2379`, `http://${host}:2380`];
    const etcd = spawn(
      join(process.env['E2D_ETCD_BIN_DIR']!, 'etcd'),
      [
        ...['--name', 'plain', '--data-dir', 'etcd', '--listen-peer-urls', peerUrl],
        ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ],
      { cwd: directory, env: childEnvironment(), stdio: 'ignore' },
    );
    const exited = once(etcd, 'exit');
    const gateway = new EtcdGateway(`${host}:2379`);
    onTestFinished(async () => {
      gateway.close();
      etcd.kill('SIGKILL');
      await exited;
    });
    const write = (value: string) => gateway.put('/app/upgraded', value, deadlineMs);
    // The earlier release has not stored this revision, and the new snapshot is past it.
    const between = await waitUntil(() => write('soon'), {
      what: 'etcd accepts a write',
      withinMs: deadlineMs,
    });
    const revision = await write('yes');
    const backup = new BackupProcess([
      ...['--etcd-endpoints', clientUrl, ...storeFlags],
      // Otherwise the age of the fixture would decide what is pruned and restore-tested.
      ...['--snapshot-verify-interval', 'off', '--snapshot-keep-all', '100y'],
      ...['--snapshot-keep-hourly', '100y', '--snapshot-keep-daily', '100y'],
    ]);
    onTestFinished(() => backup.destroy());

    expect(await backup.hasStored(revision), backup.log).toBe(recorded.lineage);
    await backup.until('the gap before the new snapshot is filled', async () => {
      const keys = [...recorded.keys, { key: '/app/upgraded', value: 'soon' }];
      await expectRestored(['--to-revision', String(between)], keys);
      return true;
    });
    const stateDir = ['--state-dir', backup.stateDir];
    const pruned = await callE2d('snapshot', 'prune', '--dry-run', '--json', ...stateDir);
    expect(pruned.out, pruned.err).toContain(`"lineage": "${recorded.lineage}"`);
    expect((await callE2d('usage', ...stateDir)).out).toContain(clientUrl);
    rmSync(join(directory, 'restored.db'));
    expect(await backup.end()).toBe(0);
    await expectRestored(
      ['--to-revision', String(revision)],
      [...recorded.keys, { key: '/app/upgraded', value: 'yes' }],
    );
  });
});
