import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import {
  type EtcdCluster,
  type EtcdProcess,
  emptyEtcdCluster,
  initialClusterOf,
  waitUntilEtcdHealthy,
} from './etcd-launcher.ts';
import { freePort } from './free-port.ts';

/** Three etcd members whose peer traffic goes through proxies, so that one can be cut off. */
export class PartitionableEtcd {
  readonly cluster: EtcdCluster;
  readonly #proxies: Server[] = [];
  /** For each peer connection, the members at its ends. */
  readonly #links = new Map<Socket, readonly EtcdProcess[]>();
  #isolated: EtcdProcess | undefined;

  private constructor(cluster: EtcdCluster) {
    this.cluster = cluster;
  }

  static async start(): Promise<PartitionableEtcd> {
    const cluster = await emptyEtcdCluster();
    for (let count = 0; count < 3; count += 1) await cluster.addBlank();
    const etcd = new PartitionableEtcd(cluster);
    for (const member of cluster.members) {
      const listenUrl = await etcd.#startProxy(member);
      member.start('new', initialClusterOf(cluster.members), ['--listen-peer-urls', listenUrl]);
    }
    return etcd;
  }

  /** Cuts a member off from its peers. Clients still reach it. */
  isolate(member: EtcdProcess): void {
    this.#isolated = member;
    for (const [socket, ends] of this.#links) if (ends.includes(member)) socket.destroy();
  }

  reconnect(): void {
    this.#isolated = undefined;
  }

  async untilHealthy(): Promise<void> {
    await Promise.all(this.cluster.members.map((member) => waitUntilEtcdHealthy(member, 90_000)));
  }

  async stop(): Promise<void> {
    await this.cluster.stop();
    for (const proxy of this.#proxies) proxy.close();
  }

  /** Listens on the member's peer URL, and returns the URL that the member must listen on. */
  async #startProxy(member: EtcdProcess): Promise<string> {
    const { hostname, port } = new URL(member.peerUrl);
    const innerPort = await freePort(hostname);
    const proxy = createServer({ noDelay: true }, (downstream) => {
      downstream.on('error', () => undefined);
      downstream.once('data', (head) => {
        // A Raft request names its sender in the header X-PeerURLs.
        const ends = this.cluster.members.filter(
          (one) => one === member || head.includes(one.peerUrl),
        );
        if (ends.some((one) => one === this.#isolated)) return void downstream.destroy();
        const upstream = connect({ host: hostname, port: innerPort, noDelay: true });
        this.#links.set(downstream, ends);
        upstream.on('error', () => downstream.destroy());
        downstream.on('close', () => {
          this.#links.delete(downstream);
          upstream.destroy();
        });
        upstream.write(head);
        downstream.pipe(upstream).pipe(downstream);
      });
    });
    this.#proxies.push(proxy);
    await once(proxy.listen(Number(port), hostname), 'listening');
    return `http://${hostname}:${innerPort}`;
  }
}
