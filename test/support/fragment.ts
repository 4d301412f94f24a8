import type { EtcdEndpoint } from '../../src/adapters/etcd/client/endpoint.ts';

const value = 'x'.repeat(1_000_000);

/** Overwrites one key until its old revisions use `megabytes`, and then compacts them. */
export async function fragment(etcd: EtcdEndpoint, megabytes: number): Promise<void> {
  for (let written = 0; written < megabytes; written += 1) {
    await etcd.put('/overwritten', value, { timeoutMs: 10_000 });
  }
  const { revision } = await etcd.status();
  await etcd.compact(revision);
}
