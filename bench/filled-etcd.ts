import { randomBytes } from 'node:crypto';
import { Etcd3 } from 'etcd3';
import {
  type EtcdCluster,
  emptyEtcdCluster,
  initialClusterOf,
  waitUntilEtcdHealthy,
} from '../test/support/etcd-launcher.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { kubernetesValue } from './kubernetes-values.ts';

const megabyte = 1024 * 1024;

/** Runs one etcd with a database of about this size until `use` finishes. */
export async function withDatabase<T>(
  megabytes: number,
  use: (url: string) => Promise<T>,
  fillWith = fill,
): Promise<T> {
  const cluster: EtcdCluster = await emptyEtcdCluster();
  try {
    const member = await cluster.addBlank();
    const flags = [`--quota-backend-bytes=${4 * 1024 * megabyte}`, '--snapshot-count=200'];
    member.start('new', initialClusterOf(cluster.members), flags);
    await waitUntilEtcdHealthy(member);
    await fillWith(member.clientUrl, megabytes);
    return await use(member.clientUrl);
  } finally {
    await cluster.stop();
  }
}

/** Writes incompressible values, several at a time. */
export async function fill(url: string, megabytes: number): Promise<void> {
  const client = new Etcd3({ hosts: url });
  const isReachable = () => client.get('/fill').then(() => true);
  await waitUntil(isReachable, { what: `${url} answers`, withinMs: 30_000 });
  const randomData = randomBytes(megabyte);
  let next = 0;
  const writer = async () => {
    for (let key = next++; key < megabytes; key = next++) {
      const value = Buffer.from(randomData);
      value.writeUInt32LE(key);
      await client.put(`/fill/${key}`).value(value);
    }
  };
  await Promise.all(Array.from({ length: 8 }, writer));
  client.close();
}

/** Writes Pods until the database has this size. */
export async function fillWithPods(url: string, megabytes: number): Promise<void> {
  const client = new Etcd3({ hosts: url });
  let next = 0;
  const put = () => {
    next += 1;
    const key = Buffer.from(`/registry/pods/team-${next % 47}/pod-${next}`);
    return { request_put: { key, value: kubernetesValue(next) } };
  };
  const write = () => client.kv.txn({ success: Array.from({ length: 100 }, put) });
  while (Number((await client.maintenance.status()).dbSize) < megabytes * megabyte)
    await Promise.all(Array.from({ length: 8 }, write));
  client.close();
}
