import { bytesToIp, formatAddress, type SocketAddress } from './address.ts';
import type { CoreDeps } from './core-deps.ts';
import type { Ack, IndirectPing, MessageSource, Ping } from './messages.ts';
import { socketAddressOf } from './packet-port.ts';

/**
 * The fraction of our timeout after which we send a nack. It must reach the prober before the
 * prober's deadline, which is as far away as our timeout.
 */
const NACK_TIMEOUT_FRACTION = 0.8;
/** The most pings relayed at once. This limits the traffic that an outsider can make us send. */
const MAX_RELAYS = 256;

/** Answers pings to this node, and pings other nodes when a prober asks for it. */
export class Responder {
  readonly #deps: CoreDeps;
  readonly #relays = new Map<number, unknown>();

  constructor(deps: CoreDeps) {
    this.#deps = deps;
  }

  handlePing(ping: Ping, from: SocketAddress): void {
    if (!this.isForUs(ping)) return;
    const ack: Ack = { type: 'ack', seqNo: ping.seqNo, payload: null };
    this.#deps.packets.send(returnAddress(ping.source, from), ack);
  }

  /**
   * Returns false for a ping that is meant for another node, which may have had our address before.
   */
  isForUs(ping: Ping): boolean {
    const { table, problems } = this.#deps;
    const { name } = table.self;
    if (ping.node === '' || ping.node === name) return true;
    const targetName = JSON.stringify(ping.node.slice(0, 64));
    const ownAddress = socketAddressOf(table.self);
    const where = ownAddress === undefined ? 'its own address' : formatAddress(ownAddress);
    const message = `this node, ${name}, receives pings for node ${targetName} at ${where}`;
    problems.report('misaddressedPing', ping.node.slice(0, 64), message);
    return false;
  }

  handleIndirectPing(request: IndirectPing, from: SocketAddress): void {
    const { packets, answers, settings, table } = this.#deps;
    const addr = bytesToIp(request.target);
    if (addr === undefined || this.#relays.size >= MAX_RELAYS) return;
    const requester = returnAddress(request.source, from);
    const { addr: ownAddr, port: ownPort, name } = table.self;
    const seqNo = answers.expect({
      onAck: () => {
        this.#endRelay(seqNo);
        packets.send(requester, { type: 'ack', seqNo: request.seqNo, payload: null });
      },
    });
    packets.send(
      { addr, port: request.port },
      {
        type: 'ping',
        seqNo,
        node: request.node,
        source: { addr: ownAddr, port: ownPort, node: name },
      },
    );
    const onTimeout = () => {
      this.#endRelay(seqNo);
      if (request.nack) packets.send(requester, { type: 'nack', seqNo: request.seqNo });
    };
    const waitMs = settings.probeTimeoutMs * NACK_TIMEOUT_FRACTION;
    this.#relays.set(seqNo, this.#deps.clock.setTimeout(onTimeout, waitMs));
  }

  stop(): void {
    for (const seqNo of [...this.#relays.keys()]) this.#endRelay(seqNo);
  }

  #endRelay(seqNo: number): void {
    const timer = this.#relays.get(seqNo);
    if (timer !== undefined) this.#deps.clock.clearTimeout(timer);
    this.#relays.delete(seqNo);
    this.#deps.answers.drop(seqNo);
  }
}

function returnAddress(source: MessageSource | undefined, from: SocketAddress): SocketAddress {
  const addr = source && bytesToIp(source.addr);
  return source === undefined || addr === undefined ? from : { addr, port: source.port };
}
