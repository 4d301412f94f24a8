import { describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { fill } from '../../../support/keyspace.ts';
import { s3TestStore } from '../../../support/shelf.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { expectAllIntact } from './intact-snapshots.ts';

async function prepare(size: number) {
  // A compressed snapshot would be too small for a slow upload.
  const { server, shelf } = await s3TestStore(['--snapshot-compression=false']);
  onTestFinished(() => server.close());
  const cluster = new TestCluster({ size, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  return { server, shelf, cluster };
}

describe('snapshots during failures', () => {
  test('stay intact if the leader freezes during an upload, another takes over, and the first resumes', async () => {
    const { server, shelf, cluster } = await prepare(3);
    await cluster.startHealthy();
    const { gateway } = cluster.node(0);
    await shelf.hasSnapshot(await fill(gateway));
    const leader = await cluster.leader();
    const unthrottle = server.faults.add({
      method: 'PUT',
      key: /etcd\.backup\.gz$/,
      bytesPerSecond: 8_000,
    });
    await fill(leader.gateway, 40, 'again');
    await leader.isInState(/backup\.taking/);
    const existingIds = new Set((await shelf.snapshots()).map(({ id }) => id));
    leader.freeze();
    unthrottle();
    const others = cluster.nodes.filter((node) => node !== leader);
    const next = await waitUntil(
      async () => {
        for (const node of others) {
          const status = await node.gateway.status().catch(() => null);
          if (status !== null && status.leaderId === status.memberId) return node;
        }
        return null;
      },
      { what: 'another member leads', withinMs: 20_000, explain: () => cluster.explain() },
    );
    const written = await fill(next.gateway, 40, 'by the next one');
    await shelf.hasSnapshot(written);
    leader.thaw();
    await cluster.isHealthy();
    const last = await fill(next.gateway, 40, 'after all');
    await shelf.hasSnapshot(last);
    await expectAllIntact(shelf);
    const snapshots = await shelf.snapshots();
    expect(snapshots.filter(({ id }) => !existingIds.has(id)).length).toBeGreaterThan(1);
    expect(new Set(snapshots.map(({ lineage }) => lineage)).size).toBe(1);
  });
});
