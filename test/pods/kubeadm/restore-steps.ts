/** Runs the runbook's restore on the machines, and checks it against a client's writes. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { CheckedWriter } from '../../support/pods/checked-writer.ts';
import { homePath } from '../../support/pods/kubeadm.ts';
import { addressOf, clusterPath } from '../../support/pods/layout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { confirming, sh } from './shell.ts';

const manifests = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'etcd'];
/** Every step of the restore of a member with data, in order. */
const steps = [
  ...['built', 'confirmed', ...manifests.map((name) => `stopped-by-e2d/${name}.yaml`)],
  ...['proxy', 'stopped', 'member.before-restore', 'cleared', 'member', 'installed'],
  ...[manifests[3], ...manifests.slice(0, 3)].map((name) => `manifests/${name}.yaml`),
  ...['started', 'finished'],
];

export interface Restore {
  /** The lines that give a shell the backup's settings. */
  readonly settings: string;
  readonly command: string;
  /** The first one starts the restore. */
  readonly nodes?: readonly string[];
  /** The nodes on which the command is killed after each step, and repeated. */
  readonly killedOn?: readonly string[];
}

/** Returns what the first node has printed, in all of its attempts. */
export async function restore({ settings, command, nodes = ['n1'], killedOn = [] }: Restore) {
  const [first = '', ...others] = nodes;
  const run = (line: string, node: string) =>
    killedOn.includes(node)
      ? killAtEachStep(settings, line, node)
      : sh(settings + confirming(line), node);
  writeFileSync(homePath(first, 'screen'), '');
  const follow = async () => {
    if (others.length === 0) return;
    const screen = () => readFileSync(homePath(first, 'screen'), 'utf8');
    const line = await waitUntil(
      async () => /Do not interrupt this command.*\s+(e2d restore .*)/.exec(screen())?.[1],
      { what: 'the command for the others is printed', withinMs: 600_000, explain: screen },
    );
    await Promise.all(others.map((node) => run(line, node)));
  };
  const [output] = await Promise.all([run(command, first), follow()]);
  return output;
}

async function killAtEachStep(settings: string, command: string, node: string): Promise<string> {
  copyFileSync(join(import.meta.dirname, 'kill-after-step.cjs'), homePath(node, 'kill.cjs'));
  const list = homePath(node, 'killed-after');
  const killedAfter = () => readFileSync(list, 'utf8').split('\n').slice(0, -1);
  writeFileSync(list, '');
  const lines = `${settings}export NODE_OPTIONS=--require=$HOME/kill.cjs\n${confirming(command)}`;
  let output = '';
  for (let kills = 0; killedAfter().at(-1) !== 'finished'; kills += 1) {
    output += await sh(lines, node).catch(String);
    expect(killedAfter(), output).toHaveLength(kills + 1);
  }
  expect(killedAfter()).toEqual(steps);
  expect(await sh(settings + command, node)).toContain('already restored');
  return output;
}

/** Starts a client that writes to these members until the test ends. */
export async function startWriter(nodes: readonly string[]): Promise<CheckedWriter> {
  // The client keeps its certificates when a machine is lost.
  const directory = temporaryDirectory('client');
  const copy = (name: string) => {
    copyFileSync(clusterPath('n1/etc/kubernetes/pki/etcd', name), join(directory, name));
    return join(directory, name);
  };
  const tls = {
    ca: copy('ca.crt'),
    certificate: copy('healthcheck-client.crt'),
    key: copy('healthcheck-client.key'),
  };
  const endpoints = nodes.map((node) => `${addressOf(node)}:2379`);
  const writer = new CheckedWriter(endpoints, { tls });
  onTestFinished(() => writer.stop());
  await writer.hasWritten(10);
  return writer;
}

/** Returns the revisions that the last preview in a restore's output has promised. */
export function previewedRevisions(output: string) {
  const last = (pattern: RegExp) => Number([...output.matchAll(pattern)].at(-1)?.[1]);
  return {
    restored: last(/every write after revision (\d+)/g),
    bumped: last(/starting at revision (\d+)/g),
  };
}
