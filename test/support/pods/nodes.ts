/** Access to the machines of the Kubernetes cluster, as an administrator has over SSH. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { signal } from '../../../src/tools/playground/processes.ts';
import { freezerOf, processesFile } from './cgroups.ts';
import { clusterCgroups } from './cluster.ts';
import { run } from './commands.ts';

/** Runs a shell script as root on a node, and returns its output. */
export function onNode(node: string, script: string): Promise<string> {
  const namespaces = ['--user', '--mount', '--net', '--pid', '--uts', '--ipc', '--root', '--wd'];
  const env = ['env', '-i', 'PATH=/opt/kubernetes/bin:/usr/local/bin:/usr/sbin:/usr/bin'];
  return run([
    'nsenter',
    `--target=${initPid(node)}`,
    ...namespaces,
    ...env,
    'bash',
    '-ec',
    script,
  ]);
}

/** Returns a node's root directory, with its mounts, as the tests see it. */
export function nodeRoot(node: string): string {
  return `/proc/${initPid(node)}/root`;
}

/**
 * Disconnects a node, freezes its kubelet and kills its pods. Returns a function that brings it
 * back. Use it only in a cluster that no other run shares.
 */
export async function powerOff(node: string): Promise<() => Promise<void>> {
  const { group, setFrozen } = freezerOf(clusterCgroups(), node);
  const link = `v${node.slice(1)}`;
  await run(['ip', 'link', 'set', link, 'down']);
  setFrozen(true);
  const pods = join(group, 'kubepods');
  const pids = readdirSync(pods, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('cgroup.procs'))
    .flatMap((path) => readFileSync(join(pods, path), 'utf8').match(/\d+/g) ?? []);
  // On cgroup v1, the signal takes effect when the node thaws, before the process runs again.
  for (const pid of pids) signal(Number(pid), 'SIGKILL');
  return async () => {
    setFrozen(false);
    await run(['ip', 'link', 'set', link, 'up']);
  };
}

function initPid(node: string): string {
  const [group = ''] = clusterCgroups();
  const pids = readFileSync(join(group, node, processesFile), 'utf8')
    .trim()
    .split('\n');
  const pid = pids.find((pid) => {
    try {
      return readFileSync(`/proc/${pid}/comm`, 'utf8') === 'tini\n';
    } catch {
      // The process has just exited.
      return false;
    }
  });
  if (pid === undefined) throw new Error(`The node ${node} is not running.`);
  return pid;
}
