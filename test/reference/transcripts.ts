/** Records the transcripts of the README and the manual's first page from real runs. */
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

/** Returns a command and all that it prints. The flags in `connection` are not shown. */
async function record(command: string, connection: readonly string[] = []): Promise<string> {
  const args = ['-c', 'exec "$@" 2>&1', 'sh', ...testedE2d, ...command.split(' '), ...connection];
  const { stdout } = await promisify(execFile)('sh', args, { timeout: 180_000 });
  return `$ e2d ${command}\n${stdout.trimEnd()}\n`;
}

async function restoreNamespace(): Promise<string> {
  const plane = new ControlPlane({ hasPlainEtcd: true });
  const { api } = plane;
  const namespace = '/api/v1/namespaces/shop';
  const metadata = { namespace: 'shop', name: 'prices' };
  const prices = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { tea: '3' } };
  try {
    await plane.start();
    await plane.createNamespace('shop');
    await api.apply(prices);
    await api.delete(namespace);
    await plane.waitUntil('the namespace is gone', async () => !(await api.get(namespace)));
    await plane.isBackedUp();
    const connection = [...plane.storeFlags, ...plane.etcdFlags];
    const text = await record('snapshot restore-keys --namespace shop --yes', connection);
    await plane.waitUntil('the ConfigMap is back', () => api.get(prices));
    return text;
  } finally {
    await plane.destroy();
  }
}

/** Keeps the steps and their results, and leaves out the messages of each node. */
async function loseDisk(): Promise<string> {
  const text = await record('playground --script lost-disk');
  return text.replace(/^ {3}Expected: .*\n( {6}.*\n)*/gm, '   ...\n');
}

const transcripts: Record<string, string> = {
  namespace: await restoreNamespace(),
  'lost-disk': await loseDisk(),
};
const block = /(?<=npm run transcripts: ([\w-]+) -->\n\n```console\n).*?(?=```)/gs;
for (const page of ['README.md', 'docs/README.md']) {
  const names = [];
  const text = readProjectFile(page).replace(block, (_, name) => {
    names.push(name);
    return transcripts[name];
  });
  assert.deepEqual(names, Object.keys(transcripts), `${page} must have each transcript once.`);
  writeFileSync(projectDirectory + page, text);
}
