/** Starts and stops the Kubernetes cluster of the pod tests. `hub.sh` and `node.sh` run it. */
import { spawn } from 'node:child_process';
import {
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { killAndWait } from '../../../src/tools/playground/processes.ts';
import { waitUntil } from '../wait-until.ts';
import { createCgroups, processesFile, removeCgroups } from './cgroups.ts';
import { run } from './commands.ts';
import { etcdBinariesOf } from './images.ts';
import {
  clusterPath,
  ipv6Nodes,
  isKubeadmCluster,
  kubeadmNodes,
  nodeNames,
  podsPath,
} from './layout.ts';

const allNodes = () =>
  isKubeadmCluster() ? kubeadmNodes : [...nodeNames, ...Object.values(ipv6Nodes)];

const readIfPresent = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : '');

/** The process that holds the cluster's namespaces, or null if the cluster is not running. */
export function hubPid(): number | null {
  const pid = Number(readIfPresent(clusterPath('pid')));
  return readIfPresent(`/proc/${pid}/cmdline`).includes(clusterPath('hub.sh')) ? pid : null;
}

export function clusterCgroups(): string[] {
  return readIfPresent(clusterPath('cgroups')).split('\n').filter(Boolean);
}

/** Returns a command that runs `command` in the cluster's network, with the cluster's DNS. */
export function inClusterNetwork(command: readonly string[]): string[] {
  const useDns = 'mount --bind "$0" /etc/resolv.conf && exec "$@"';
  return [
    ...['nsenter', `--net=/proc/${hubPid()}/ns/net`, 'unshare', '--mount'],
    ...['sh', '-c', useDns, clusterPath('hub/resolv.conf'), ...command],
  ];
}

export async function startCluster(): Promise<void> {
  await stopCluster();
  mkdirSync(clusterPath(), { recursive: true });
  // The shell reads a script while it runs, so a kept cluster needs copies that nobody edits.
  for (const name of ['hub.sh', 'node.sh', 'systemctl.sh']) {
    copyFileSync(join(import.meta.dirname, name), clusterPath(name));
  }
  const cgroups = createCgroups(`e2d-pods-${basename(clusterPath())}`);
  writeFileSync(clusterPath('cgroups'), `${cgroups.join('\n')}\n`);
  const services = [
    '--import',
    import.meta.resolve('tsx'),
    join(import.meta.dirname, 'services.ts'),
  ];
  const hub = [
    ...['unshare', '--net', '--mount', '--pid', '--fork', clusterPath('hub.sh'), podsPath()],
    ...[
      join(etcdBinariesOf('3.6'), 'etcd'),
      String(allNodes().length),
      process.execPath,
      ...services,
    ],
  ];
  const enter = `while read -r group; do echo 0 > "$group/${processesFile}"; done < cgroups
    exec "$@"`;
  const log = openSync(clusterPath('boot.log'), 'a');
  spawn('sh', ['-ec', enter, 'sh', ...hub], {
    cwd: clusterPath(),
    env: { ...process.env, HOME: clusterPath(), TMPDIR: clusterPath() },
    detached: true,
    stdio: ['ignore', log, log],
  }).unref();
  closeSync(log);
  await waitUntilReady();
}

async function waitUntilReady(): Promise<void> {
  const nodes = allNodes().map((name) => `node/${name}`);
  const logs = ['boot.log', 'hub/api.log', 'n1/boot.log', 'n1/var/log/kubelet.log'];
  const hasKubeletLog = (node: string) => existsSync(clusterPath(node, 'var/log/kubelet.log'));
  await waitUntil(
    async () => {
      if (isKubeadmCluster()) return kubeadmNodes.every(hasKubeletLog);
      // The last node writes this log just before it registers.
      if (!hasKubeletLog(`n${nodes.length}`)) return false;
      await run(inClusterNetwork(['kubectl', 'wait', '--for=condition=Ready', ...nodes]));
      return run(inClusterNetwork(['getent', 'hosts', 'kubernetes.default.svc.cluster.local']));
    },
    {
      what: 'the Kubernetes cluster is ready',
      withinMs: 180_000,
      everyMs: 2000,
      explain: () =>
        logs.map((log) => `--- ${log}\n${readIfPresent(clusterPath(log)).slice(-2000)}`).join('\n'),
    },
  );
}

/** Kills the cluster, and removes its cgroups and files. Its mounts and network end with it. */
export async function stopCluster(): Promise<void> {
  const pid = hubPid();
  if (pid !== null) await killAndWait(pid, 120_000);
  await removeCgroups(clusterCgroups());
  rmSync(clusterPath(), { recursive: true, force: true });
}
