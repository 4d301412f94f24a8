import { formatAddress, type SocketAddress } from './address.ts';
import type { CoreDeps } from './core-deps.ts';
import type { MemberRecord } from './member-record.ts';
import type { Membership } from './membership.ts';
import type { IndirectPing, Ping } from './messages.ts';
import { socketAddressOf } from './packet-port.ts';
import type { StreamClient } from './stream-client.ts';
import { NACK_SINCE, protocolMax, TCP_PING_SINCE } from './versions.ts';

export interface ProbeDeps extends CoreDeps {
  readonly membership: Membership;
  readonly streams: StreamClient;
}

export interface ProbeResult {
  readonly acknowledged: boolean;
  readonly nacksExpected: number;
  readonly nacksReceived: number;
}

/**
 * One probe of one node. It sends a ping, and without a timely ack, indirect pings and a TCP ping
 * until the deadline. `onDone` runs exactly once, unless the probe is cancelled.
 */
export class Probe {
  readonly #deps: ProbeDeps;
  readonly #target: MemberRecord;
  readonly #address: SocketAddress;
  readonly #onDone: (result: ProbeResult) => void;
  readonly #deadlineMs: number;
  readonly #seqNo: number;
  #timer: unknown;
  #indirect = false;
  #graceGiven = false;
  #tcpAnswered = false;
  #nacksExpected = 0;
  #nacksReceived = 0;
  #cancelTcp: () => void = () => {};

  constructor(deps: ProbeDeps, target: MemberRecord, onDone: (result: ProbeResult) => void) {
    const { settings, clock, awareness, answers } = deps;
    this.#deps = deps;
    this.#target = target;
    this.#address = socketAddressOf(target) ?? { addr: '', port: 0 };
    this.#onDone = onDone;
    this.#deadlineMs = clock.nowMs() + awareness.scaled(settings.probeIntervalMs);
    this.#seqNo = answers.expect({
      onAck: () => this.#acknowledged(),
      onNack: () => {
        this.#nacksReceived += 1;
      },
    });
    this.#timer = clock.setTimeout(() => this.#probeIndirectly(), settings.probeTimeoutMs);
    this.#ping();
  }

  cancel(): void {
    this.#deps.clock.clearTimeout(this.#timer);
    this.#deps.answers.drop(this.#seqNo);
    this.#cancelTcp();
  }

  #ping(): void {
    const { packets, membership } = this.#deps;
    const ping = this.#pingMessage();
    const onError = () => this.#probeIndirectly();
    if (this.#target.state !== 'suspect') packets.send(this.#address, ping, onError);
    // Include the suspicion in the packet, so that the node can refute without waiting for gossip.
    else packets.sendAlone(this.#address, [ping, membership.suspicionOf(this.#target)], onError);
  }

  #pingMessage(): Ping {
    return {
      type: 'ping',
      seqNo: this.#seqNo,
      node: this.#target.name,
      source: this.#source(),
    };
  }

  #source() {
    const { addr, port, name } = this.#deps.table.self;
    return { addr, port, node: name };
  }

  #probeIndirectly(): void {
    if (this.#indirect) return;
    this.#indirect = true;
    const { clock, settings, table, random } = this.#deps;
    const relays = table.sample(
      settings.indirectChecks,
      random,
      ({ name, state }) => state === 'alive' && name !== this.#target.name,
    );
    for (const relay of relays) this.#sendIndirectPing(relay);
    if (settings.tcpFallbackPing && protocolMax(this.#target.vsn) >= TCP_PING_SINCE) {
      this.#pingOverTcp();
    }
    clock.clearTimeout(this.#timer);
    const waitMs = Math.max(0, this.#deadlineMs - clock.nowMs());
    this.#timer = clock.setTimeout(() => this.#conclude(), waitMs);
  }

  #sendIndirectPing(relay: MemberRecord): void {
    const to = socketAddressOf(relay);
    if (to === undefined) return;
    const nack = protocolMax(relay.vsn) >= NACK_SINCE;
    if (nack) this.#nacksExpected += 1;
    const request: IndirectPing = {
      type: 'indirectPing',
      seqNo: this.#seqNo,
      target: this.#target.addr,
      port: this.#target.port,
      node: this.#target.name,
      nack,
      source: this.#source(),
    };
    this.#deps.packets.send(to, request);
  }

  #pingOverTcp(): void {
    const { clock, streams } = this.#deps;
    this.#cancelTcp = streams.request({
      to: this.#address,
      message: { type: 'ping', seqNo: this.#seqNo, node: this.#target.name },
      timeoutMs: Math.max(1, this.#deadlineMs - clock.nowMs()),
      onAnswer: (answer) => {
        this.#tcpAnswered ||= answer.type === 'ack' && answer.seqNo === this.#seqNo;
      },
      onFailure: () => {},
    });
  }

  #conclude(): void {
    const { clock, awareness, settings, problems } = this.#deps;
    const nowMs = clock.nowMs();
    // This process was stalled, so acks may have arrived that are still unread.
    if (awareness.isLate(this.#deadlineMs, nowMs) && !this.#graceGiven) {
      this.#graceGiven = true;
      this.#timer = clock.setTimeout(() => this.#conclude(), settings.probeTimeoutMs);
      return;
    }
    const { name } = this.#target;
    if (this.#tcpAnswered) {
      const where = formatAddress(this.#address);
      const text =
        `node ${name} at ${where} is reachable over TCP only: check that UDP is allowed in ` +
        'both directions';
      problems.report('tcpOnly', name, text);
      this.#finish(true);
      return;
    }
    this.#finish(false);
  }

  #acknowledged(): void {
    this.#deps.problems.clear('tcpOnly', this.#target.name);
    this.#finish(true);
  }

  #finish(acknowledged: boolean): void {
    this.cancel();
    this.#onDone({
      acknowledged,
      nacksExpected: this.#nacksExpected,
      nacksReceived: this.#nacksReceived,
    });
  }
}
