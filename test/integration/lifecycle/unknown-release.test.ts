import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { defaultEtcdVersion } from '../../support/etcd-versions.ts';
import { buildRelease, firstChartReleaseCommit } from '../../support/other-e2d.ts';
import { checksumFile, otherArch, ownArch, startReleaseSite } from '../../support/release-site.ts';
import { type TestNode, testedE2d } from '../../support/test-node.ts';
import { writeFakeEtcd } from '../adapters/etcd/binaries/fake-etcd.ts';

const version = '3.5.99';
const wrong = 'a'.repeat(64);

/** Packs a real etcd whose version string was changed, so that no e2d will ever know it. */
async function packRelease(directory: string, binDir: string) {
  const name = `etcd-v${version}-linux-${ownArch}`;
  const dir = await writeFakeEtcd(join(directory, name), { version });
  const binary = readFileSync(join(binDir, 'etcd'), 'latin1');
  writeFileSync(join(dir, 'etcd'), binary.replaceAll(defaultEtcdVersion, version), 'latin1');
  const args = ['-c', '-I', 'gzip -1', '-C', directory, name];
  const bytes = execFileSync('tar', args, { maxBuffer: 2 ** 27 });
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  return { path: `/v${version}/${name}.tar.gz`, bytes, sha256 };
}

test('S23: all nodes, also a replaced one, get the same bytes of a release that e2d does not know', async () => {
  const binDir = process.env['E2D_ETCD_BIN_DIR'] ?? '';
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  vi.stubEnv('PATH', `${binDir}:${process.env['PATH']}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = new TestCluster({ size: 3, flags: [stableLeader] });
  onTestFinished(() => cluster.destroy());
  const site = await startReleaseSite(cluster.directory);
  const { path, bytes, sha256 } = await packRelease(cluster.directory, binDir);
  const sumsPath = `/v${version}/SHA256SUMS`;
  site.files.set(path, bytes);
  site.files.set(sumsPath, checksumFile(version, { [ownArch]: sha256, [otherArch]: wrong }));
  const cacheOf = (node: TestNode) => join(dirname(node.dataDir), 'cache');
  const start = (node: TestNode, program = testedE2d) => {
    node.program = ['env', `NODE_EXTRA_CA_CERTS=${site.caFile}`, ...program];
    node.start('--etcd-cache-dir', cacheOf(node), '--etcd-releases-url', site.url);
  };
  const [n1, n3] = [cluster.node(0), cluster.node(2)];
  const oldDirectory = join(cluster.directory, 'old');
  mkdirSync(oldDirectory);
  const oldE2d = await buildRelease(firstChartReleaseCommit, oldDirectory);
  for (const node of cluster.nodes) start(node, node === n3 ? oldE2d : testedE2d);
  await cluster.isHealthy(cluster.nodes, 120_000);
  for (const node of cluster.nodes) await node.isSettled();
  const set = (...args: string[]) =>
    n1.run('cluster', 'set', '--etcd-version', version, '--yes', ...args);
  const pids = cluster.nodes.map((node) => node.etcdPid);

  expect((await set()).stderr).toContain('e2d on n3 (0.3.0) is too old');
  await n3.killE2d();
  start(n3);
  const versions = async () => (await n1.report()).peers.map((peer) => peer.e2dVersion);
  await expect.poll(versions).not.toContain('0.3.0');
  await n3.isSettled();
  expect((await set('--etcd-sha256', wrong)).stderr).toContain(`has SHA-256 ${sha256}`);
  expect(cluster.nodes.map((node) => node.etcdPid)).toEqual(pids);

  site.requests.length = 0;
  const accepted = await set();
  expect(accepted, accepted.stderr).toMatchObject({ code: 0 });
  expect(accepted.stdout).toContain("verified against the release's SHA256SUMS");
  const running = async (node: TestNode) =>
    (await node.gateway.status().catch(() => null))?.version;
  await expect
    .poll(() => Promise.all(cluster.nodes.map(running)), { interval: 1_000 })
    .toEqual([version, version, version]);
  await expect.poll(async () => (await n1.report()).cluster.restarts).toBeUndefined();

  expect((await set('--etcd-sha256', 'b'.repeat(64))).stderr).toContain('Cannot replace');
  const sums = [sha256, wrong, 'b'.repeat(64)].sort();
  expect((await set('--etcd-sha256', sums.join())).stdout).toContain('was stored');
  // The old release rewrites the desired state.
  const program = n1.program;
  n1.program = oldE2d;
  const rewritten = await n1.run('cluster', 'set', '--size', '5', '--yes');
  expect(rewritten, rewritten.stderr).toMatchObject({ code: 0 });
  n1.program = program;
  const shown = JSON.parse((await n1.run('cluster', 'show', '--json')).stdout);
  expect(shown).toMatchObject({ wantedSize: 5, etcdChecksum: { version, sha256: sums } });
  expect(await n1.run('cluster', 'set', '--size', '3', '--yes', '--wait')).toMatchObject({
    code: 0,
  });

  await n3.killBoth();
  await n3.loseDisk();
  rmSync(cacheOf(n3), { recursive: true });
  start(n3);
  await cluster.isHealthy(cluster.nodes, 120_000);
  expect(await running(n3)).toBe(version);
  // Only the node that took the request has read SHA256SUMS.
  expect(site.requests.map((request) => request.path)).toEqual([sumsPath, path, path, path, path]);
});
