import { expect } from 'vitest';
import type { EtcdBinaries } from '../../../../../src/adapters/etcd/binaries/etcd-binaries.ts';
import { readHashKv } from '../../../../../src/adapters/etcd/client/hash-kv.ts';
import {
  readCompactionMark,
  readDatabaseEnd,
} from '../../../../../src/adapters/etcd/data-dir/database-end.ts';
import { snapshotTool } from '../../../../../src/cluster/restore/offline/snapshot-tool.ts';
import {
  emptyEtcdCluster,
  initialClusterOf,
  waitUntilEtcdHealthy,
} from '../../../../support/etcd-launcher.ts';
import { RandomHistory } from '../../../../support/random-history.ts';

const { signal } = new AbortController();

async function keysAt(etcd: RandomHistory, revision: number) {
  return (await etcd.call('kv/range', { key: 'AA==', range_end: 'AA==', revision }))['kvs'];
}

const eventsFrom = (first: number, { changes }: RandomHistory) =>
  changes
    .filter(({ revision }) => revision >= first)
    .map(({ revision, events }) => [revision, events]);

/**
 * Serves a built database, and compares its reads and watches with those of the original, which must
 * still have that history. etcd then writes, compacts, defragments, restarts and adds a member.
 */
export async function judgeWithEtcd(file: string, original: RandomHistory, binaries: EtcdBinaries) {
  const [mark, { revision: last }] = [await readCompactionMark(file), await readDatabaseEnd(file)];
  const cluster = await emptyEtcdCluster();
  try {
    const member = await cluster.addBlank();
    const { name, peerUrl, dataDir, clientUrl } = member;
    const initialCluster = initialClusterOf([member]);
    await snapshotTool(binaries).restore({
      ...{ file, dataDir, name, peerUrl, initialCluster, signal },
      ...{ token: 'judge', integrity: 'pages', bumpRevision: null },
    });
    member.start('new', initialCluster, ['--strict-reconfig-check=false']);
    await waitUntilEtcdHealthy(member);
    const restored = new RandomHistory(clientUrl, 1, 600);
    await expect(keysAt(restored, mark - 1)).rejects.toThrow('compacted');
    for (let revision = mark; revision <= last; revision += 1)
      expect(await keysAt(restored, revision)).toEqual(await keysAt(original, revision));
    await restored.follow(mark);
    expect(await restored.close()).toBe(last);
    expect(eventsFrom(mark, restored)).toEqual(eventsFrom(mark, original));

    await restored.steps(20);
    await restored.call('kv/deleterange', { key: btoa('/many/1'), range_end: btoa('/many/9') });
    await restored.call('kv/put', { key: btoa('after'), value: btoa('1') });
    await restored.call('kv/compaction', { revision: await restored.revision(), physical: true });
    await restored.call('kv/put', { key: btoa('after'), value: btoa('2') });
    const revision = await restored.note();
    const keys = await keysAt(restored, revision);
    await restored.call('maintenance/defragment', {});
    await member.kill('SIGTERM');
    member.restart();
    await waitUntilEtcdHealthy(member);
    expect(await keysAt(restored, revision)).toEqual(keys);

    const second = await cluster.addBlank();
    await restored.call('cluster/member/add', { peerURLs: [second.peerUrl] });
    second.start('existing', initialClusterOf(cluster.members));
    await waitUntilEtcdHealthy(second);
    expect([await readHashKv(second.clientUrl, undefined, { revision })]).toEqual(restored.hashes);
  } finally {
    await cluster.stop();
  }
}
