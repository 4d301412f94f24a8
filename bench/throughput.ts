/**
 * Compares the write rate of 30 clients on three e2d nodes and on three plain etcd members. Each
 * client waits for an acknowledgement before its next write. The other cluster is paused meanwhile.
 */
import type { ClientHttp2Session } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import { dialHttp2, grpcRequest } from '../src/adapters/etcd/client/grpc-over-http2.ts';
import { signal } from '../src/tools/playground/processes.ts';
import { TestCluster } from '../test/support/cluster.ts';
import { type Measurement, measureAlternately, parseRuns, printTable } from './compare.ts';
import { syncDisk } from './disk.ts';
import { PlainCluster } from './plain-cluster.ts';
import { cpuSeconds } from './process-use.ts';

const writers = 30;
const warmUpMs = 2_000;
const windowMs = 6_000;

interface Side {
  /** The client URLs. Each writer uses only one of them. */
  readonly urls: readonly string[];
  readonly etcds: readonly number[];
  readonly managers: readonly number[];
}

/** Writes over raw HTTP/2, which leaves the most CPU for etcd. */
class WriteLoad {
  readonly #sessions: readonly ClientHttp2Session[];
  readonly #writeLoops: Promise<unknown>;
  #isStopped = false;
  written = 0;

  constructor(urls: readonly string[]) {
    this.#sessions = urls.map((url) => dialHttp2(url, undefined));
    const loops = Array.from({ length: writers }, (_, writer) => this.#write(writer));
    this.#writeLoops = Promise.all(loops);
    // `stop` reports the error.
    this.#writeLoops.catch(() => undefined);
  }

  /** Rejects when any write has failed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#writeLoops.finally(() => {
      for (const session of this.#sessions) session.destroy();
    });
  }

  async #write(writer: number): Promise<void> {
    const session = this.#sessions[writer % this.#sessions.length];
    if (session === undefined) throw new Error('there is no endpoint to write to');
    for (let count = 0; !this.#isStopped; count += 1) {
      await put(session, `/throughput/${writer}/${count % 1_000}`, `value ${count}`);
      this.written += 1;
    }
  }
}

function put(session: ClientHttp2Session, key: string, value: string): Promise<void> {
  // Encodes a `PutRequest`. Both fields are under 128 bytes, so each length fits in one byte.
  const message = Buffer.from(
    `\x0a${String.fromCharCode(key.length)}${key}\x12${String.fromCharCode(value.length)}${value}`,
  );
  return new Promise((done, fail) => {
    let status: unknown;
    const call = grpcRequest(session, 'KV/Put', { message });
    call.on('trailers', (trailers) => {
      status = trailers['grpc-status'];
    });
    call.on('error', fail);
    call.on('close', () =>
      status === '0' ? done() : fail(new Error(`a write failed: ${status}`)),
    );
    call.resume();
  });
}

function measurement({ urls, etcds, managers }: Side): Measurement {
  const cpu = () => [etcds, managers, [process.pid]].map((pids) => sum(pids.map(cpuSeconds)));
  return async () => {
    for (const pid of [...etcds, ...managers]) signal(pid, 'SIGCONT');
    const load = new WriteLoad(urls);
    await pause(warmUpMs);
    const [before, writtenBefore, startedAt] = [cpu(), load.written, performance.now()];
    await pause(windowMs);
    const seconds = (performance.now() - startedAt) / 1_000;
    const written = load.written - writtenBefore;
    const cpuPer10kWrites = cpu().map(
      (now, index) => ((now - (before[index] ?? 0)) / written) * 10_000,
    );
    await load.stop();
    for (const pid of [...managers, ...etcds]) signal(pid, 'SIGSTOP');
    const [etcd, e2d, client] = cpuPer10kWrites.map((one) => `${one.toFixed(2)} s`);
    console.error(`CPU for 10,000 writes: etcd ${etcd}, e2d ${e2d}, the clients ${client}`);
    return written / seconds;
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}

function sideOf(cluster: TestCluster | PlainCluster): Side {
  return {
    urls: cluster.nodes.map(({ gateway }) => `http://${gateway.endpoint}`),
    etcds: cluster.nodes.map(({ etcdPid }) => etcdPid),
    managers: cluster.nodes.flatMap((node) => ('e2dPid' in node ? (node.e2dPid ?? []) : [])),
  };
}

const cluster = new TestCluster({ size: 3, defaultTimeouts: true });
const reference = new PlainCluster(3, []);
try {
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  await reference.startHealthy();
  const sides = { e2d: sideOf(cluster), reference: sideOf(reference) };
  for (const { managers, etcds } of Object.values(sides))
    for (const pid of [...managers, ...etcds]) signal(pid, 'SIGSTOP');
  const measurements = await measureAlternately(parseRuns(process.argv, 7), {
    e2d: measurement(sides.e2d),
    reference: measurement(sides.reference),
    before: syncDisk,
  });
  printTable([
    {
      measure: 'writes of 30 clients to 3 nodes',
      unit: 'a second',
      ...measurements,
      goal: 'at least 0.97 times',
      met: (e2d, other) => e2d >= 0.97 * other,
    },
  ]);
} finally {
  await cluster.destroy();
  await reference.destroy();
}
