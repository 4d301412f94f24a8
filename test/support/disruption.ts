import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { largest } from '../../machines/plain-data.ts';
import type { TestCluster } from './cluster.ts';
import type { ContinuousWriter } from './continuous-writer.ts';
import { EtcdGateway } from './etcd-gateway.ts';
import type { TestNode } from './test-node.ts';

/**
 * Call this before a planned operation, on a cluster with `stableLeader`. The returned function
 * asserts how often the leader changed, and only by a transfer, that e2d stopped no etcd while it
 * was the leader, and that no request failed. `bench/write-gap.ts` measures how long writes pause.
 */
export async function watchForDisruption(cluster: TestCluster, writer: ContinuousWriter) {
  const firstTerm = await raftTermOf(cluster);
  const failedBefore = writer.failedRequests.length;

  return async (expected: { readonly leaderChanges: number }): Promise<void> => {
    // A write after the operation shows that any election is over.
    await writer.hasWritten(5);
    const length = (await raftTermOf(cluster)) - firstTerm;
    const endedTerms = Array.from({ length }, (_, index) => firstTerm + index);
    const transferredTerms = cluster.nodes.flatMap(termsEndedByTransfer);
    expect({
      leaderChanges: endedTerms.length,
      termsEndedByTimeout: endedTerms.filter((term) => !transferredTerms.includes(term)),
      stoppedAsLeader: cluster.nodes
        .filter((node) => termsStoppedAsLeader(node).some((term) => term >= firstTerm))
        .map(({ host }) => host),
      failedRequests: writer.failedRequests.slice(failedBefore),
    }).toEqual({ ...expected, termsEndedByTimeout: [], stoppedAsLeader: [], failedRequests: [] });
  };
}

/** Opens new connections, because the operation may have changed the certificates. */
async function raftTermOf({ nodes }: TestCluster): Promise<number> {
  const gateways = nodes.map(({ endpoint }) => new EtcdGateway(endpoint, 60_000));
  const results = await Promise.allSettled(gateways.map((gateway) => gateway.status()));
  for (const gateway of gateways) gateway.close();
  const terms = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value.raftTerm] : []));
  expect(terms, 'a member reports its raft term').not.toEqual([]);
  return largest(terms);
}

function termsEndedByTransfer(node: TestNode): number[] {
  const transfers = etcdLogOf(node).matchAll(/\[term (\d+)\] received MsgTimeoutNow/g);
  return [...transfers].map(([, term]) => Number(term));
}

function termsStoppedAsLeader(node: TestNode): number[] {
  const runs = etcdLogOf(node).split('received signal; shutting down').slice(0, -1);
  return runs.flatMap((log) => {
    const [, role, term] = [...log.matchAll(/became (\S+) at term (\d+)/g)].at(-1) ?? [];
    // A slow etcd may finish the transfer as it stops, but e2d must have requested it before.
    const wasAsked = log.includes(`[term ${term}] starts to transfer leadership`);
    return role === 'leader' && !wasAsked ? [Number(term)] : [];
  });
}

/** A spare node has no log. */
function etcdLogOf({ dataDir }: TestNode): string {
  const file = join(dataDir, 'e2d', 'etcd.log');
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}
