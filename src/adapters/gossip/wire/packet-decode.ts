import type { PacketMessage } from '../messages.ts';
import { splitCompound } from './compound.ts';
import { inflate } from './compression.ts';
import { removeCrc } from './crc.ts';
import { decrypt, ENCRYPTION_OVERHEAD as ENCRYPTED_PACKET_BYTES } from './encryption.ts';
import type { Keyring } from './keyring.ts';
import { labelBytes, labelHeaderLength } from './label.ts';
import { decodeMessage } from './message-decode.ts';
import { MessageType } from './message-type.ts';
import { MsgpackReader } from './msgpack-decode.ts';
import { DEFAULT_LIMITS, MAX_PROBLEMS, type WireLimits } from './wire-limits.ts';
import { problemOf, WireError, type WireProblem } from './wire-problem.ts';

/** The options for decoding what we receive; shared by packets and streams. */
export interface DecodeOptions {
  /** Our own label; anything with another one, or none, is refused. */
  readonly label?: string | undefined;
  readonly keyring?: Keyring | undefined;
  /** With a keyring, also accepts plaintext, while a pool migrates to encryption. */
  readonly acceptPlaintext?: boolean | undefined;
  readonly limits?: Partial<WireLimits> | undefined;
}

export interface DecodedPacket {
  readonly messages: readonly PacketMessage[];
  /** The reasons for parts that were left out. Both lists may have entries. */
  readonly problems: readonly WireProblem[];
}

/**
 * Decodes all messages of a datagram. No input makes it throw, and the limits bound its cost.
 * @throws RangeError only if our own label is longer than 255 bytes.
 */
export function decodePacket(packet: Uint8Array, options: DecodeOptions = {}): DecodedPacket {
  const label = labelBytes(options.label);
  const decoding = new PacketDecoding({ ...DEFAULT_LIMITS, ...options.limits });
  decoding.attempt(() => {
    const body = packet.subarray(labelHeaderLength(packet, label));
    decoding.decode(removeCrc(decrypted(body, label, options)), 0);
  });
  const { messages, problems } = decoding;
  if (options.keyring === undefined && messages.length === 0 && looksEncrypted(packet)) {
    const detail = 'the packet looks encrypted, but this node has no gossip key';
    return { messages, problems: [{ code: 'encryption-not-configured', detail }] };
  }
  return { messages, problems };
}

function decrypted(body: Uint8Array, label: Uint8Array, options: DecodeOptions): Uint8Array {
  if (options.keyring === undefined) return body;
  try {
    return decrypt(body, options.keyring, label);
  } catch (error) {
    if (options.acceptPlaintext === true) return body;
    if (!looksPlain(body)) throw error;
    throw new WireError('not-encrypted', 'the packet is not encrypted, but encryption is enabled');
  }
}

/**
 * Guesses from its first byte and length whether a packet is encrypted. There is no certain test.
 */
function looksEncrypted(packet: Uint8Array): boolean {
  const version = packet[0];
  return (version === 0 || version === 1) && packet.length >= ENCRYPTED_PACKET_BYTES[version];
}

/** Tells whether a packet begins like plaintext gossip; only its first message is checked. */
function looksPlain(body: Uint8Array): boolean {
  let plain = body[0] === MessageType.crc ? body.subarray(CRC_BYTES) : body;
  try {
    if (plain[0] === MessageType.compound) plain = splitCompound(plain).parts[0] ?? plain;
    if (plain[0] === MessageType.compress) return startsCompressed(plain);
    const message = decodeMessage(plain);
    // Any bytes decode as a user message. Encryption version 0 has the first byte of a ping, and
    // many nonces decode as a ping without a target.
    return message.type === 'ping' ? message.node !== '' : message.type !== 'user';
  } catch (error) {
    if (error instanceof WireError) return false;
    throw error;
  }
}

/** The length of the type byte and the checksum. */
const CRC_BYTES = 5;
/** The start of a compressed message: the type byte, and a map with the key `Algo`. */
const COMPRESS_START = Buffer.from([MessageType.compress, 0x82, 0xa4, ...Buffer.from('Algo')]);

function startsCompressed(plain: Uint8Array): boolean {
  return Buffer.compare(plain.subarray(0, COMPRESS_START.length), COMPRESS_START) === 0;
}

/** Unpacks nested compounds and compression, with one size budget for the whole packet. */
class PacketDecoding {
  readonly messages: PacketMessage[] = [];
  readonly problems: WireProblem[] = [];
  readonly #limits: WireLimits;
  #inflatedBytesLeft: number;

  constructor(limits: WireLimits) {
    this.#limits = limits;
    this.#inflatedBytesLeft = limits.packetInflatedBytes;
  }

  /** Runs a step and keeps its error as a problem, so that the rest of the packet is still read. */
  attempt(step: () => void): void {
    if (this.problems.length >= MAX_PROBLEMS) return;
    try {
      step();
    } catch (error) {
      this.problems.push(problemOf(error));
    }
  }

  decode(body: Uint8Array, depth: number): void {
    if (depth > this.#limits.packetDepth) throw new WireError('too-deep', 'nested too deeply');
    switch (body[0]) {
      case undefined:
        throw new WireError('truncated', 'an empty message');
      case MessageType.compound:
        this.#decodeCompound(body, depth);
        break;
      case MessageType.compress:
        this.decode(this.#inflate(body), depth + 1);
        break;
      default:
        this.#decodeMessage(body);
    }
  }

  #decodeCompound(body: Uint8Array, depth: number): void {
    const { parts, problem } = splitCompound(body);
    for (const part of parts) this.attempt(() => this.decode(part, depth + 1));
    if (problem !== undefined) throw problem;
  }

  #inflate(body: Uint8Array): Uint8Array {
    const budget = this.#inflatedBytesLeft;
    // A part that fails uses up the whole budget, because it may have cost that much.
    this.#inflatedBytesLeft = 0;
    const inflated = inflate(new MsgpackReader(body, 1), budget);
    this.#inflatedBytesLeft = budget - inflated.length;
    return inflated;
  }

  #decodeMessage(body: Uint8Array): void {
    if (this.messages.length >= this.#limits.packetMessages) {
      throw new WireError('too-large', `more than ${this.#limits.packetMessages} messages`);
    }
    this.messages.push(decodeMessage(body));
  }
}
