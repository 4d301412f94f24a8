import { expect, test } from 'vitest';
import type { PinnedEndpoint } from '../../../../src/adapters/etcd/client/pinned-endpoint.ts';
import { OtherClusters } from '../../../../src/cluster/backup-only/other-clusters.ts';
import { openSource } from '../../../../src/cluster/backup-only/source-connection.ts';

const { signal } = new AbortController();

/** Backs up the cluster at `a`. An endpoint without an entry in `clusters` is down. */
async function connectedTo(clusters: Map<string, string>) {
  const dial = async (url: string) =>
    ({
      url,
      lost: signal,
      checkAccess: async () => null,
      memberList: async () => ({ members: [] }),
      status: async () => ({ clusterId: clusters.get(url) ?? expect.unreachable('refused') }),
      close: () => undefined,
    }) as unknown as PinnedEndpoint;
  const access = { urls: ['a', 'b'], clock: { nowMs: () => 0 }, dial };
  const others = new OtherClusters(access);
  const warnings = await others.refresh(await dial('a'), 'c1');
  const reconnect = async () =>
    (await openSource(access, { failedUrl: 'a', foreign: others.found }, signal)).status.clusterId;
  return { warnings, reconnect };
}

test('S22: e2d backup reports an endpoint of another cluster, and never fails over to it', async () => {
  const clusters = new Map(Object.entries({ a: 'c1', b: 'c2' }));
  const { warnings, reconnect } = await connectedTo(clusters);
  expect(warnings).toEqual([expect.stringContaining('b belongs to another cluster (c2)')]);
  expect(await reconnect()).toBe('c1');
  clusters.delete('a');
  await expect(reconnect()).rejects.toThrow('b belongs to another cluster (c2)');
});

test('e2d backup follows a cluster that was restored with a new ID', async () => {
  const clusters = new Map(Object.entries({ a: 'c1', b: 'c1' }));
  const { warnings, reconnect } = await connectedTo(clusters);
  clusters.set('a', 'c2').set('b', 'c2');
  expect([warnings, await reconnect()]).toEqual([[], 'c2']);
});
