/** `npm run test:pods`. docs/development/pod-tests.md describes its commands. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../architecture/project-files.ts';
import { obtain } from '../matrix/versions.ts';
import isolate from '../support/isolation.ts';
import { cpuSecondsOf, hasCgroups } from '../support/pods/cgroups.ts';
import {
  clusterCgroups,
  hubPid,
  inClusterNetwork,
  startCluster,
  stopCluster,
} from '../support/pods/cluster.ts';
import {
  buildBaseImages,
  buildImage,
  buildReleasedImage,
  buildSingleBinary,
  imageEtcdVersions,
  pruneImages,
} from '../support/pods/images.ts';
import { clusterPath, isKubeadmCluster, kubeadmCluster, podsPath } from '../support/pods/layout.ts';

const report = (line: string) => process.stderr.write(`${line}\n`);
const interruption = new AbortController();

/** The CPU time of this process, of its finished children, and of the cluster. */
function cpuSeconds(): number {
  const ticks = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ').slice(11, 15);
  const own = (ticks ?? []).reduce((sum, count) => sum + Number(count), 0) / 100;
  return own + cpuSecondsOf(clusterCgroups());
}

async function step<T>(name: string, work: () => Promise<T>): Promise<T> {
  interruption.signal.throwIfAborted();
  const [startedMs, cpuBefore] = [performance.now(), cpuSeconds()];
  const result = await work();
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  report(`${name}: ${seconds} s, ${Math.round(cpuSeconds() - cpuBefore)} s of CPU time`);
  return result;
}

/** Installs the tools, and sets the environment of everything that follows. */
async function prepare(): Promise<(() => void) | undefined> {
  const directory = execFileSync(join(projectDirectory, '.ci/install-pod-tools'), {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const endIsolation = await isolate();
  process.env['TEST_PODS_DIR'] = directory.trim();
  process.env['PATH'] = `${podsPath('kubernetes/bin')}:${process.env['PATH']}`;
  return endIsolation;
}

async function prepareImages(): Promise<void> {
  const versions = isKubeadmCluster()
    ? [imageEtcdVersions['3.6']]
    : Object.values(imageEtcdVersions);
  for (const version of versions) {
    const found = await obtain(version, { signal: interruption.signal, onProgress: () => {} });
    if (found.binaries === null) {
      throw new Error(`The pod tests need etcd ${version}: ${found.reasons.join('; ')}`);
    }
  }
  const clusters = podsPath('clusters');
  if (!existsSync(clusters) || readdirSync(clusters).length === 0) pruneImages();
  await buildBaseImages();
}

async function runInCluster(command: readonly string[]): Promise<number> {
  if (hubPid() === null) throw new Error('No cluster is running. Run "npm run test:pods -- up".');
  const [binary = '', ...args] = inClusterNetwork(command);
  const child = spawn(binary, args, { stdio: 'inherit', signal: interruption.signal });
  const [code] = await once(child, 'exit');
  return code ?? 1;
}

async function runTests(args: readonly string[]): Promise<number> {
  await step('etcd and base images', prepareImages);
  // npm needs the machine's network. Later builds find its layer in the cache.
  await step('e2d image', () => buildImage());
  if (isKubeadmCluster()) await step('single binary', buildSingleBinary);
  else await step('image of release 0.3.0', buildReleasedImage);
  const isKept = hubPid() !== null;
  try {
    if (!isKept) await step('Kubernetes', startCluster);
    const vitest = join(projectDirectory, 'node_modules/.bin/vitest');
    const config = join(import.meta.dirname, 'vitest.config.ts');
    return await step('tests', () => runInCluster([vitest, 'run', '--config', config, ...args]));
  } finally {
    if (!isKept) await stopCluster();
  }
}

function buildNamedImage(name: string | undefined): Promise<string> {
  return name === 'release' ? buildReleasedImage() : buildImage(name === '3.5' ? '3.5' : '3.6');
}

async function main(args: readonly string[]): Promise<number> {
  const [command, ...rest] = args;
  const kubeconfig = isKubeadmCluster() ? 'n1/etc/kubernetes/admin.conf' : 'hub/kubeconfig';
  process.env['KUBECONFIG'] = clusterPath(kubeconfig);
  switch (command) {
    case kubeadmCluster:
      process.env['TEST_PODS_CLUSTER'] = kubeadmCluster;
      return main(rest);
    case 'up':
      await step('etcd and base images', prepareImages);
      if (hubPid() === null) await step('Kubernetes', startCluster);
      report(`The cluster is running. Its logs are in ${clusterPath()}.`);
      return 0;
    case 'down':
      await stopCluster();
      return 0;
    case 'exec':
      return runInCluster(rest);
    case 'image':
      await prepareImages();
      process.stdout.write(`${await buildNamedImage(rest[0])}\n`);
      return 0;
    default:
      return runTests(args);
  }
}

if (process.geteuid?.() !== 0 || !hasCgroups) {
  report('The pod tests need root, and Linux with cgroups in /sys/fs/cgroup.');
  process.exit(2);
}
// The first signal lets the cleanup run. A second one ends the process.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interruption.abort());
const endIsolation = await prepare();
try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!interruption.signal.aborted) throw error;
  process.exitCode = 130;
} finally {
  endIsolation?.();
}
