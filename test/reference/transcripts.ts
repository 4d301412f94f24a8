/** Records the README's transcript from a real run. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { projectDirectory, readProjectFile } from '../architecture/project-files.ts';
import isolate from '../support/isolation.ts';

const cleanUp = await isolate();
process.on('exit', () => cleanUp?.());
// These modules read the isolated environment when they load.
const { ControlPlane } = await import('../support/kubernetes/control-plane.ts');
const { testedE2d } = await import('../support/test-node.ts');

/** Returns a command and all that it prints, as if it ran in the directory of `e2d backup`. */
async function record(command: string, stateDir: string): Promise<string> {
  const args = ['-c', 'exec "$@" 2>&1', 'sh', ...testedE2d, ...command.split(' ')];
  const env = { ...process.env, E2D_STATE_DIR: stateDir };
  const { stdout } = await promisify(execFile)('sh', args, { env, timeout: 180_000 });
  return `$ e2d ${command}\n${stdout.trimEnd()}\n`;
}

async function undoNamespaceDeletion(): Promise<string> {
  const plane = new ControlPlane({ hasPlainEtcd: true });
  const { api } = plane;
  const namespace = '/api/v1/namespaces/shop';
  const metadata = { namespace: 'shop', name: 'prices' };
  const prices = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { tea: '3' } };
  try {
    await plane.start();
    await plane.createNamespace('shop');
    const since = (await api.apply(prices)).metadata.resourceVersion;
    await api.delete(namespace);
    await plane.waitUntil('the namespace is gone', async () => !(await api.get(namespace)));
    await plane.isBackedUp();
    const list = await record(`undo --since ${since}`, plane.backupStateDir);
    const [, id] = /^(\S+) .* deleted namespaces\/shop/m.exec(list) ?? [];
    assert(id, `The deletion is not listed:\n${list}`);
    const undo = await record(`undo ${id} --yes`, plane.backupStateDir);
    await plane.waitUntil('the ConfigMap is back', () => api.get(prices));
    return list + undo;
  } finally {
    await plane.destroy();
  }
}

const block = /(?<=npm run transcripts -->\n\n```console\n).*?(?=```)/s;
const readme = readProjectFile('README.md');
assert.match(readme, block);
const transcript = await undoNamespaceDeletion();
writeFileSync(
  `${projectDirectory}README.md`,
  readme.replace(block, () => transcript),
);
