import { spawn } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdctlFlags } from '../../test/support/client-access.ts';
import { runTool } from '../digest-database.ts';
import {
  binaryPath,
  PlainCluster,
  type PlainMember,
  replaceByScript,
  restartByScript,
} from '../plain-cluster.ts';
import { quotaFlag } from './database.ts';
import type { Side } from './side.ts';

/** The reference: etcd with its own defaults, operated with etcdctl and etcdutl. */
export function plainEtcd(seed: string) {
  const cluster = new PlainCluster(3, [quotaFlag], { hasTls: true });
  const firstMember = etcdctlFlags([cluster.nodes[0]!.gateway.endpoint]);
  const saved = join(tmpdir(), 'saved.db');
  return {
    cluster,
    members: cluster.nodes,
    client: cluster.tls!.client,
    daemons: () => [],
    start: () => restoreAndStart(cluster, seed),
    watch(signal) {
      const args = [...firstMember, 'watch', '--prefix', '/'];
      const watcher = spawn(binaryPath('etcdctl'), args, {
        stdio: ['ignore', 'ignore', 'inherit'],
      });
      const stop = () => watcher.kill();
      process.once('exit', stop);
      signal.addEventListener('abort', () => {
        process.off('exit', stop);
        stop();
      });
    },
    snapshot: () => runTool('etcdctl', ...firstMember, 'snapshot', 'save', saved),
    async testRestore() {
      const scratch = new PlainCluster(1, [quotaFlag]);
      await restoreAndStart(scratch, seed).finally(() => scratch.destroy());
    },
    restart: () => restartByScript(cluster),
    async loseDisks(members: readonly PlainMember[]) {
      await Promise.all(members.map((member) => member.kill()));
      for (const member of members) member.loseDisk();
    },
    async replace(member: PlainMember) {
      await replaceByScript(cluster, member);
      await cluster.isHealthy(100);
      return 0;
    },
    restore: () => restoreAndStart(cluster, seed),
    settle: async () => undefined,
    async destroy() {
      await cluster.destroy();
      await rm(saved, { force: true });
    },
  } satisfies Side & { readonly cluster: PlainCluster };
}

async function restoreAndStart(cluster: PlainCluster, file: string): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.restore(file, cluster.initialCluster)));
  cluster.start();
  await cluster.isHealthy(100);
}
