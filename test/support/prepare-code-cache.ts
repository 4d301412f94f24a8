import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildFor } from './built-program.ts';
import { s3TestStore } from './shelf.ts';

const commands = [
  'status',
  'cluster show',
  'snapshot save',
  'restart --dry-run',
  'restore latest --dry-run',
];

/**
 * Global setup for the fault tests, which start thousands of processes. The build's code cache has
 * only the code that runs without etcd. This adds what a real node and its commands compile.
 */
export default async function prepareCodeCache(): Promise<void> {
  const tuned = process.env['TEST_FAULTS_NODE'];
  // Several projects of one run list this setup.
  if (tuned === undefined || process.env['TEST_CODE_CACHE_READY'] !== undefined) return;
  process.env['TEST_CODE_CACHE_READY'] = '1';
  await Promise.all([...new Set([tuned, process.execPath])].map(extendCodeCache));
}

async function extendCodeCache(runtime: string): Promise<void> {
  const built = buildFor(runtime);
  // Its certificates depend on the etcd version, which is unknown when Vitest loads this file.
  const { TestCluster } = await import('./cluster.ts');
  const { server, shelf } = await s3TestStore();
  const cluster = new TestCluster({ size: 3, tls: {}, flags: shelf.flags });
  try {
    const preload = join(cluster.directory, 'keep-code.cjs');
    const codeCache = JSON.stringify(join(built, 'code-cache.cjs'));
    writeFileSync(preload, `process.on('exit', require(${codeCache}).keepCode);`);
    for (const node of cluster.nodes)
      node.program = [runtime, '--require', preload, join(built, 'main.js')];
    await cluster.startHealthy();
    await shelf.hasSnapshot(0, { cluster });
    await (await cluster.leader()).stop();
    const follower = await cluster.follower();
    for (const command of commands) await follower.run(...command.split(' '));
  } finally {
    await cluster.destroy();
    await server.close();
  }
}
