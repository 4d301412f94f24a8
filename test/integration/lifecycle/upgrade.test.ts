import { chmod, cp, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { EtcdVersion } from '../../../src/adapters/etcd/binaries/etcd-version.ts';
import {
  installToCache,
  withWorkDir,
} from '../../../src/adapters/etcd/binaries/install-to-cache.ts';
import { readBinaryVersion } from '../../../src/adapters/etcd/binaries/probe-binaries.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import type { ContinuousWriter } from '../../support/continuous-writer.ts';
import { watchForDisruption } from '../../support/disruption.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { runE2d } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

const signal = AbortSignal.timeout(60_000);

let cacheDir: string;
let cluster: TestCluster;
let writer: ContinuousWriter;
let nextVersion: EtcdVersion;
let brokenVersion: EtcdVersion;

/** Caches a wrapper script that reports another patch version and otherwise runs `end`. */
async function cacheWrapper(
  version: EtcdVersion,
  realBinDir: string,
  command: string,
): Promise<void> {
  await withWorkDir(cacheDir, async (workDir) => {
    const dir = join(workDir, 'programs');
    await mkdir(dir);
    await cp(join(realBinDir, 'etcdctl'), join(dir, 'etcdctl'));
    const script = `#!/bin/sh\n[ "$1" = --version ] && echo "etcd Version: ${version}" && exit\n${command}\n`;
    await writeFile(join(dir, 'etcd'), script);
    await chmod(join(dir, 'etcd'), 0o755);
    await installToCache({ cacheDir, dir, version, source: 'test', signal });
  });
}

beforeAll(async () => {
  const realBinDir = process.env['E2D_ETCD_BIN_DIR'] ?? '';
  const version = await readBinaryVersion(join(realBinDir, 'etcd'), signal);
  const [major, minor, patch] = version.split('.').map(Number);
  nextVersion = `${major}.${minor}.${Number(patch) + 1}` as EtcdVersion;
  brokenVersion = `${major}.${minor}.${Number(patch) + 2}` as EtcdVersion;
  cacheDir = temporaryDirectory('cache');
  const run = `exec ${realBinDir}/etcd "$@"`;
  await cacheWrapper(version, realBinDir, run);
  await cacheWrapper(nextVersion, realBinDir, run);
  const passesPreflight = `case "$*" in *unix://*) ${run};; esac`;
  await cacheWrapper(
    brokenVersion,
    realBinDir,
    `${passesPreflight}\necho "this machine is too old" >&2; exit 3`,
  );
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  const flags = ['--etcd-cache-dir', cacheDir, '--etcd-version', version, stableLeader];
  cluster = new TestCluster({ size: 3, flags });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  writer = cluster.writer();
  await writer.hasWritten(20);
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await cluster.destroy();
});

function requestVersion(version: string) {
  const { dataDir } = cluster.node(0);
  const args = ['--etcd-version', version, '--yes', '--wait', '--data-dir', dataDir];
  return runE2d('cluster', 'set', ...args);
}

test('S23: an upgrade to a broken version stops at the first member, and the cluster stays healthy', async () => {
  const result = await requestVersion(brokenVersion);
  expect(result.code).toBe(1);
  expect(result.stderr).toContain('etcd failed to start with these settings on ');
  await cluster.isHealthy();
  for (const node of cluster.nodes) await writer.assertAllAcknowledged(node.gateway);
});

test('S23: members are upgraded one at a time while a client writes', async () => {
  const expectNoDisruption = await watchForDisruption(cluster, writer);
  const { dataDir } = cluster.node(0);
  const result = await runE2d(
    'cluster',
    'set',
    '--etcd-version',
    nextVersion,
    '--yes',
    '--data-dir',
    dataDir,
  );
  expect(result, result.stderr).toMatchObject({ code: 0 });
  let stdout = '';
  await waitUntil(
    async () => {
      if ((await cluster.node(1).report()).cluster.restarts !== undefined) return false;
      ({ stdout } = await runE2d('cluster', 'history', '--data-dir', cluster.node(1).dataDir));
      return stdout.includes(`etcd ${nextVersion}; completed `);
    },
    {
      what: 'every member has it',
      withinMs: 150_000,
      everyMs: 3_000,
      explain: () => cluster.explain(),
    },
  );
  await cluster.isHealthy();
  for (const node of cluster.nodes) await writer.assertAllAcknowledged(node.gateway);
  await expectNoDisruption({ leaderChanges: 1 });
  expect(stdout).toContain(`etcd ${brokenVersion}; cancelled or replaced`);
});
