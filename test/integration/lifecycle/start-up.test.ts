import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import type { TestNode } from '../../support/test-node.ts';

/** Returns the files that the first of `size` nodes has loaded when `until` resolves. */
async function filesLoaded(size: number, until: (node: TestNode) => Promise<unknown>) {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-loaded-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  // Node.js lists every file that it has run.
  vi.stubEnv('NODE_V8_COVERAGE', directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = new TestCluster({ size });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  node.start();
  await until(node);
  await node.stop();
  const urls = readdirSync(directory).flatMap((name) => {
    const { result } = JSON.parse(readFileSync(join(directory, name), 'utf8'));
    return (result as { url: string }[]).map(({ url }) => url);
  });
  const files = urls.filter((url) => url.startsWith('file:')).map((url) => new URL(url));
  const bytes = files.reduce((sum, file) => sum + statSync(file).size, 0);
  return { names: files.map(({ pathname }) => pathname).join(), count: files.length, bytes };
}

test('a node loads few files, and loads the etcd client only once etcd runs', async () => {
  const waiting = await filesLoaded(3, (node) => node.isInState(/deciding/));
  expect(waiting.names).toContain('/node-');
  expect(waiting.names).not.toContain('/etcd-client-');
  expect(waiting.names).not.toContain('/short-commands-');
  expect(waiting.count).toBeLessThanOrEqual(12);
  expect(waiting.bytes).toBeLessThan(1_900_000);

  const serving = await filesLoaded(1, (node) => node.isSettled());
  expect(serving.names).toContain('/etcd-client-');
  expect(serving.count).toBeLessThanOrEqual(12);
  expect(serving.bytes).toBeLessThan(2_900_000);
});
