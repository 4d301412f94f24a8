import { cp, mkdir, readdir, readlink, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { manifestFile } from '../../../src/adapters/etcd/binaries/cache.ts';
import { TestCluster } from '../../support/cluster.ts';
import { cacheDir, etcd34, etcd35, etcd36 } from '../../support/etcd-versions.ts';
import { KillSwitch } from '../../support/kill-switch.ts';
import { LoopbackBlock } from '../../support/loopback.ts';
import { identityOf } from '../../support/recovery.ts';
import { fileTestStore } from '../../support/shelf.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

beforeAll(() => void vi.stubEnv('E2D_ETCD_BIN_DIR', ''));
afterAll(() => void vi.unstubAllEnvs());

/**
 * Installs an etcd that passes every check, and runs `script` only on the node's real data. The
 * files are replaced as a package manager does it.
 */
async function installFaulty(dir: string, version: string, node: TestNode, script: string) {
  const real = join(cacheDir, version);
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir, { recursive: true });
  for (const name of ['etcdctl', 'etcdutl', manifestFile]) {
    await symlink(join(real, name), join(dir, name));
  }
  const lines = [
    '#!/bin/sh',
    `case "$* " in *"--data-dir=${node.dataDir} "*) ;; *) exec ${real}/etcd "$@";; esac`,
    script,
  ];
  await writeFile(join(dir, 'etcd'), `${lines.join('\n')}\n`, { mode: 0o755 });
}

const panicScript = 'echo "panic: the CPU is too old" >&2; exit 2';

function waitForWarning(node: TestNode, pattern: RegExp): Promise<string> {
  return waitUntil(async () => (await node.report()).warnings.find((one) => pattern.test(one)), {
    what: `status warns of ${pattern}`,
    withinMs: 90_000,
    explain: () => node.explain(),
  });
}

async function expectServes(node: TestNode, version: string): Promise<void> {
  const isServing = async () => {
    await node.gateway.readLinearizably();
    return (await node.gateway.status()).version === version;
  };
  await waitUntil(isServing, {
    what: `etcd ${version} serves`,
    withinMs: 90_000,
    explain: () => node.explain(),
  });
  await node.isSettled();
  expect(await node.gateway.list('/app/')).toMatchObject([{ value: 'kept' }]);
}

function requestVersion(node: TestNode, version: string, ...flags: readonly string[]) {
  return node.run('cluster', 'set', '--etcd-version', version, '--yes', ...flags);
}

describe('S27: a single member whose binary was overwritten', () => {
  const killSwitch = new KillSwitch();
  const block = new LoopbackBlock();
  const places = [{ host: block.next(), commandPrefix: killSwitch.commandPrefix }];
  const cluster = new TestCluster({ size: 1, places });
  const node = cluster.node(0);
  const [binDir, cache] = [join(cluster.directory, 'bin'), join(cluster.directory, 'cache')];
  const start = () => node.start('--etcd-bin-dir', binDir, '--etcd-cache-dir', cache);

  const withdraw = async () => {
    const withdrawal = await requestVersion(node, etcd35);
    expect(withdrawal.code, withdrawal.stderr).toBe(0);
    const isWithdrawn = async () => (await identityOf(node)).wantedSettings?.version !== etcd36;
    await waitUntil(isWithdrawn, {
      what: 'the node has recorded the withdrawal',
      withinMs: 60_000,
    });
    // This needs the membership lock, which a killed e2d left behind and its successor releases.
    const { code, stderr } = await requestVersion(node, etcd35, '--wait');
    expect(code, stderr).toBe(0);
  };

  beforeAll(async () => {
    await cp(join(cacheDir, etcd35), binDir, { recursive: true });
    start();
    await node.isSettled();
    await node.gateway.put('/app/key', 'kept', 10_000);
    // The next e2d finds neither a copy nor the original file, and must use the running process.
    await node.killE2d();
    await rm(cache, { recursive: true, force: true });
    await rm(join(node.dataDir, 'e2d', 'kept-etcd.json'), { force: true });
    await installFaulty(binDir, etcd36, node, panicScript);
    start();
    await waitUntil(
      async () => (await readdir(join(node.dataDir, 'e2d'))).includes('kept-etcd.json'),
      {
        what: 'e2d has kept a copy of etcd',
        withinMs: 60_000,
        explain: () => node.explain(),
      },
    );
  });

  afterAll(async () => {
    await cluster.destroy();
    killSwitch.remove();
  });

  test('falls back to the kept copy after a crash, without any upgrade request', async () => {
    await node.killEtcd();
    await waitForWarning(
      node,
      new RegExp(`fell back to its copy of etcd ${etcd35}.*the CPU is too old`),
    );
    await expectServes(node, etcd35);
    expect(await readlink(`/proc/${node.etcdPid}/exe`)).toContain(join(cache, 'kept-etcd'));
  });

  test('falls back from a requested upgrade, and the next e2d leaves it running', async () => {
    const { code, stderr } = await requestVersion(node, etcd36, '--wait');
    expect(code, stderr).toBe(1);
    expect(stderr).toMatch(/etcd on n1 fell back .*the CPU is too old/);
    await expectServes(node, etcd35);
    const pid = node.etcdPid;
    await node.killE2d();
    start();
    const warning = await waitForWarning(node, /etcd on n1 fell back .*the CPU is too old/);
    expect(warning).toContain(`withdraw it with "e2d cluster set --etcd-version ${etcd35}"`);
    expect(node.etcdPid).toBe(pid);
  });

  test('needs no further restart when the request is withdrawn', async () => {
    const pid = node.etcdPid;
    await withdraw();
    expect(node.etcdPid).toBe(pid);
    const isWarningGone = async () =>
      !/etcd on n1 fell back/.test(`${(await node.report()).warnings}`);
    await waitUntil(isWarningGone, { what: 'the warning is gone', withinMs: 30_000 });
  });

  test.for([
    ['etcd has stopped', /xstate\.done\.actor\.endBeforeRestart/],
    ['the new version is recorded', /renamed .*last-etcd\.json$/],
    ['the new version has exited', /etcd\.exited/],
  ] as const)('runs the previous version if e2d is killed when %s', async ([, step]) => {
    killSwitch.arm(step);
    const requested = await requestVersion(node, etcd36);
    expect(requested.code, requested.stderr).toBe(0);
    await node.hasExited(90_000);
    start();
    // The next e2d takes over the restart lock, and may try the upgrade again before it falls back.
    await waitForWarning(node, /etcd on n1 fell back/);
    await expectServes(node, etcd35);
    await withdraw();
  });
});

/** Starts one member with its own cache, in which `next` runs `script`. */
async function startWithFaultyUpgrade(
  [version, next]: readonly [string, string],
  script: (node: TestNode) => string,
  flags: readonly string[] = [],
) {
  const cluster = new TestCluster({ size: 1, flags });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  const cache = join(cluster.directory, 'cache');
  await installFaulty(join(cache, next), next, node, script(node));
  await symlink(join(cacheDir, version), join(cache, version));
  const start = (...more: readonly string[]) =>
    node.start('--etcd-cache-dir', cache, '--etcd-version', version, ...more);
  start();
  await node.isSettled();
  const revision = await node.gateway.put('/app/key', 'kept', 10_000);
  return { cluster, node, start, revision };
}

test('S27: etcd 3.4 is started again if 3.5 exits without touching the data', async () => {
  const { node } = await startWithFaultyUpgrade([etcd34, etcd35], () => panicScript);
  const { code, stderr } = await requestVersion(node, etcd35, '--wait');
  expect(code, stderr).toBe(1);
  expect(stderr).toContain('etcd on n1 fell back');
  await expectServes(node, etcd34);
});

test('S27, S28: the restore that e2d suggests after the data was upgraded works', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const real = join(cacheDir, etcd36);
  // This etcd upgrades the data where no client reaches it, and then never starts again.
  const upgradesOnce = ({ host, dataDir }: TestNode) => `
    if mkdir ${dataDir}.once; then
      ${real}/etcd "$@" --listen-client-urls=http://${host}:2479 &
      until ${real}/etcdctl --endpoints ${host}:2479 endpoint status -w json |
        grep -q '"storageVersion":"3.6.0"'; do sleep 0.2; done
      kill $!; wait
    fi
    ${panicScript}`;
  const versions = [etcd35, etcd36] as const;
  const { cluster, node, start, revision } = await startWithFaultyUpgrade(
    versions,
    upgradesOnce,
    shelf.flags,
  );
  const { id, lineage } = await shelf.hasSnapshot(revision, { cluster });
  const { code, stderr } = await requestVersion(node, etcd36, '--wait');
  expect(code, stderr).toBe(1);
  expect(stderr).toContain(`Cannot start etcd ${etcd35}, because the data was already upgraded`);
  const warning = await waitForWarning(node, /already upgraded/);
  expect(warning).toMatch(/the CPU is too old.*`e2d reset` on each.*"e2d restore SNAPSHOT"/);
  await node.stop();
  const confirmed = ['--yes', '--lineage', lineage];
  const reset = await node.runWithMarkers('reset', ...confirmed);
  expect(reset.code, reset.stderr).toBe(0);
  start('--restore-policy', 'manual');
  await node.isInState(/awaitingOperator/, 60_000);
  const restored = await node.run('restore', id, ...confirmed, ...shelf.access);
  expect(restored.code, `${restored.stderr}${await node.explain()}`).toBe(0);
  await expectServes(node, etcd35);
});
