/** Root's shell on the machines of the cluster `kubeadm`. */
import { writeFileSync } from 'node:fs';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { mockEndpoints } from '../../support/isolation.ts';
import { closedUrl } from '../../support/pods/images.ts';
import { clusterPath } from '../../support/pods/layout.ts';
import { onNode } from '../../support/pods/nodes.ts';
import { waitUntil } from '../../support/wait-until.ts';

export const inPod = 'kubectl -n kube-system exec deploy/e2d-backup --';

/** Runs lines in root's shell on a node, and adds them to the cluster's `shell.log`. */
export async function sh(lines: string, node = 'n1'): Promise<string> {
  const env = {
    ...mockEndpoints(closedUrl),
    HOME: '/root',
    KUBECONFIG: '/etc/kubernetes/admin.conf',
  };
  const variables = Object.entries(env).map((pair) => pair.join('='));
  const log = (text: unknown) =>
    writeFileSync(clusterPath('shell.log'), `${text}\n`, { flag: 'a' });
  log(`${new Date().toISOString()} ${node}# ${lines}`);
  const output = onNode(node, `export ${variables.join(' ')}; cd\n${lines}`);
  await output.then(log, (error) => log(String(error).split(lines).at(-1)));
  return (await output).trim();
}

export function eventually(lines: string): Promise<string> {
  return waitUntil(() => sh(lines), {
    what: `this succeeds: ${lines}`,
    withinMs: 300_000,
    everyMs: 4000,
  });
}

/** Returns lines that run a command in a terminal, and type `word`, or else the one that it asks for. */
export function confirming(command: string, word?: string): string {
  const asked = String.raw`echo "$(sed -n 's/.*Enter "\([^"]*\)" to confirm.*/\1/p' screen)"`;
  return `: > screen
    { timeout 900 sh -c 'until grep -qE "to confirm|^Script done" screen; do sleep 0.3; done'
      ${word === undefined ? asked : `echo ${word}`}; } | script -qefc ${shellQuote(command)} screen`;
}
