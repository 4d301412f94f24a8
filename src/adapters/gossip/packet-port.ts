import { bytesToIp, formatAddress, type SocketAddress } from './address.ts';
import type { PacketSpace } from './broadcast-queue.ts';
import type { FloodGuard } from './flood-guard.ts';
import type { MemberRecord } from './member-record.ts';
import type { PacketMessage } from './messages.ts';
import type { Problems } from './problems.ts';
import { type GossipSettings, sendingKeys } from './settings.ts';
import type { Transport } from './transport.ts';
import { MAX_COMPOUND_PARTS, PART_OVERHEAD_BYTES } from './wire/compound.ts';
import type { Keyring } from './wire/keyring.ts';
import { encodeMessage } from './wire/message-encode.ts';
import { type DecodedPacket, decodePacket } from './wire/packet-decode.ts';
import { encodePacketParts } from './wire/packet-encode.ts';
import { piggybackBytes } from './wire/size-budget.ts';
import type { WireProblem } from './wire/wire-problem.ts';

export interface PacketPortDeps {
  readonly settings: GossipSettings;
  readonly transport: Transport;
  readonly keyring: Keyring | undefined;
  readonly label: string | undefined;
  readonly problems: Problems;
  readonly guard: FloodGuard;
}

/** A bare ping or ack is shorter than this, and compression would only make it longer. */
const minCompressedBytes = 64;
/** Enough for the updates that a small pool repeats at one time. */
const maxRecentPackets = 16;

/** Sends and receives packets. It handles framing and encryption, and piggybacks updates. */
export class PacketPort {
  readonly #deps: PacketPortDeps;
  #takeUpdates: (space: PacketSpace) => Uint8Array[] = () => [];
  /** The same updates go to several nodes in several rounds, and are compressed only once. */
  #lastCompressed: { readonly parts: readonly Uint8Array[]; readonly body: Uint8Array } | undefined;
  /** Decoded packets, by their bytes. */
  readonly #recent = new Map<string, DecodedPacket>();

  constructor(deps: PacketPortDeps) {
    this.#deps = deps;
  }

  /** Sets the source of the updates that `send` piggybacks. */
  setUpdateSource(takeUpdates: (space: PacketSpace) => Uint8Array[]): void {
    this.#takeUpdates = takeUpdates;
  }

  /** Sends one message, with as many piggybacked updates as fit. */
  send(to: SocketAddress, message: PacketMessage, onError?: (error: Error) => void): void {
    const encoded = encodeMessage(message);
    this.#send(to, [encoded, ...this.#takeUpdates(this.#freeSpace(encoded.length, 1))], onError);
  }

  /** Sends exactly these messages, without piggybacked updates. */
  sendAlone(
    to: SocketAddress,
    messages: readonly PacketMessage[],
    onError?: (error: Error) => void,
  ): void {
    this.#send(to, messages.map(encodeMessage), onError);
  }

  /** Sends messages that are already encoded, in one packet. */
  sendParts(to: MemberRecord, parts: readonly Uint8Array[]): void {
    const target = socketAddressOf(to);
    if (target !== undefined) this.#send(target, parts);
  }

  /** Returns the space in a packet that carries only updates. */
  emptyPacketSpace(): PacketSpace {
    return this.#freeSpace(0, 0);
  }

  /** Returns the messages of a packet. Parts that cannot be read are reported and left out. */
  open(bytes: Uint8Array, from: SocketAddress): readonly PacketMessage[] {
    const { problems, guard } = this.#deps;
    if (!guard.admits(from)) return [];
    const { messages, problems: wireProblems } = this.#decode(bytes);
    for (const problem of wireProblems)
      reportWireProblem(problems, 'malformedPacket', problem, from);
    if (messages.length === 0) {
      guard.unreadable(from, bytes.length);
    } else {
      guard.markKnown(from);
      problems.clearIfQuiet('wrongKey', from.addr);
    }
    return messages;
  }

  /** Decodes a repeated packet only once. Encrypted packets never repeat, and keys can change. */
  #decode(bytes: Uint8Array): DecodedPacket {
    const { keyring, label, settings } = this.#deps;
    const options = { keyring, label, acceptPlaintext: settings.plaintext !== 'refused' };
    if (keyring !== undefined || bytes.length > settings.udpBufferBytes)
      return decodePacket(bytes, options);
    const key = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
    const decoded = this.#recent.get(key) ?? decodePacket(bytes, options);
    if (this.#recent.size >= maxRecentPackets) this.#recent.clear();
    this.#recent.set(key, decoded);
    return decoded;
  }

  /** Returns the parts as one message, compressed if that makes it shorter. */
  #compressed(parts: readonly Uint8Array[]): Uint8Array {
    if (parts.reduce((sum, { length }) => sum + length, 0) < minCompressedBytes)
      return encodePacketParts(parts);
    const last = this.#lastCompressed;
    if (last?.parts.length === parts.length && last.parts.every((part, at) => part === parts[at]))
      return last.body;
    this.#lastCompressed = { parts, body: encodePacketParts(parts, { compress: true }) };
    return this.#lastCompressed.body;
  }

  #freeSpace(messageBytes: number, messageCount: number): PacketSpace {
    const { settings, label } = this.#deps;
    const bytes = piggybackBytes({
      label,
      messageBytes: messageBytes + messageCount * PART_OVERHEAD_BYTES,
      encrypted: sendingKeys(this.#deps) !== undefined,
      packetBytes: settings.udpBufferBytes,
    });
    return { bytes, perPartBytes: PART_OVERHEAD_BYTES, parts: MAX_COMPOUND_PARTS - messageCount };
  }

  #send(to: SocketAddress, parts: readonly Uint8Array[], onError?: (error: Error) => void): void {
    const { transport, settings, label } = this.#deps;
    const keyring = sendingKeys(this.#deps);
    const content = settings.compress ? [this.#compressed(parts)] : parts;
    const bytes = encodePacketParts(content, { keyring, label });
    transport.sendPacket(to, bytes, onError);
  }
}

/**
 * Returns the socket address of a node; undefined when its announced address is not an IP address.
 */
export function socketAddressOf(record: {
  readonly addr: Uint8Array;
  readonly port: number;
}): SocketAddress | undefined {
  const addr = bytesToIp(record.addr);
  return addr === undefined ? undefined : { addr, port: record.port };
}

/** Reports unreadable data. An encryption mismatch gets a specific message, once per host. */
export function reportWireProblem(
  problems: Problems,
  code: 'malformedPacket' | 'malformedStream',
  problem: WireProblem,
  from: SocketAddress,
): void {
  const where = formatAddress(from);
  switch (problem.code) {
    case 'undecryptable':
      problems.report('wrongKey', from.addr, `${where} uses a different gossip key`);
      break;
    case 'not-encrypted':
      problems.report(
        'wrongKey',
        from.addr,
        `${where} sends unencrypted gossip, but this node has a gossip key`,
      );
      break;
    case 'encryption-not-configured':
      problems.report(
        'wrongKey',
        from.addr,
        `${where} sends encrypted gossip, but this node has no gossip key`,
      );
      break;
    case 'label-mismatch':
      problems.report(
        'otherPool',
        from.addr,
        `${where} has a different gossip label, or none, and is treated as part of another ` +
          'cluster',
      );
      break;
    default:
      problems.report(code, from.addr, `ignored a gossip message from ${where}: ${problem.detail}`);
  }
}
