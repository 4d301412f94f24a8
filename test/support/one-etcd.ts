import { afterAll, beforeAll } from 'vitest';
import { type EtcdCluster, type EtcdProcess, startEtcdCluster } from './etcd-launcher.ts';

/**
 * Starts one etcd for all tests of a file, which use separate namespaces. Returns accessors for the
 * process, its URL and an unused namespace.
 */
export function oneEtcd() {
  let cluster: EtcdCluster;
  let count = 0;
  beforeAll(async () => {
    cluster = await startEtcdCluster(1);
  });
  afterAll(() => cluster.stop());
  return {
    etcd: (): EtcdProcess => cluster.member(0),
    url: (): string => cluster.member(0).clientUrl,
    namespace(): string {
      count += 1;
      return `test${count}`;
    },
  };
}
