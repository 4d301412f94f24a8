import { setTimeout as pause } from 'node:timers/promises';
import type { Etcd3 } from 'etcd3';

const keyCount = 10_000;
const keysPerRequest = 100;
const value = Buffer.alloc(100, 'v');

/** Writes at a steady rate, and returns the elapsed seconds. They are more if etcd is too slow. */
export async function writeSteadily(
  client: Etcd3,
  { keysPerSecond, seconds }: { readonly keysPerSecond: number; readonly seconds: number },
): Promise<number> {
  const startedAtMs = performance.now();
  for (let done = 0; done < seconds * keysPerSecond; done += keysPerRequest) {
    await pause(Math.max(0, startedAtMs + (1_000 * done) / keysPerSecond - performance.now()));
    const success = Array.from({ length: keysPerRequest }, (_, at) => ({
      request_put: { key: Buffer.from(`/bench/${(done + at) % keyCount}`), value },
    }));
    await client.kv.txn({ compare: [], success, failure: [] });
  }
  return (performance.now() - startedAtMs) / 1_000;
}
