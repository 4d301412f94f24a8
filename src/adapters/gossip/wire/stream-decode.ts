import type { StreamError, StreamMessage, UserMessage } from '../messages.ts';
import { inflate } from './compression.ts';
import { decrypt } from './encryption.ts';
import { labelBytes, labelHeaderLength } from './label.ts';
import { readAck, readPing } from './message-decode.ts';
import { MessageType } from './message-type.ts';
import { MsgpackReader } from './msgpack-decode.ts';
import { count, lossyText, readStruct } from './msgpack-struct.ts';
import type { DecodeOptions } from './packet-decode.ts';
import { PushPullReader } from './push-pull.ts';
import { ENCRYPTED_HEADER_BYTES, type StreamRole } from './stream-encode.ts';
import {
  DEFAULT_LIMITS,
  MAX_ENCRYPTED_STREAM_BYTES,
  MAX_ERROR_TEXT_BYTES,
  type WireLimits,
} from './wire-limits.ts';
import { problemOf, WireError, type WireProblem } from './wire-problem.ts';

export interface StreamDecodeOptions extends DecodeOptions {
  /** Our own side of the connection: an acceptor expects a label header, a dialler none. */
  readonly role: StreamRole;
}

export type StreamResult =
  | { readonly kind: 'more' }
  /** `problems` lists the node records that were skipped in a push/pull. */
  | {
      readonly kind: 'message';
      readonly message: StreamMessage;
      readonly problems: readonly WireProblem[];
    }
  | { readonly kind: 'problem'; readonly problem: WireProblem };

/** The type bytes with which an unencrypted stream can begin. */
const PLAIN_TYPES: ReadonlySet<number> = new Set([
  MessageType.ping,
  MessageType.ack,
  MessageType.pushPull,
  MessageType.user,
  MessageType.compress,
  MessageType.error,
]);

const MORE: StreamResult = { kind: 'more' };

/**
 * Decodes the one message that a peer sends on a connection, chunk by chunk. Never throws after
 * construction. After the first message or problem it always returns that same result, and keeps no
 * input.
 */
export class StreamDecoder {
  readonly #options: StreamDecodeOptions;
  readonly #label: Uint8Array;
  readonly #limits: WireLimits;
  readonly #received = new GrowingBuffer();
  #plain: StreamMessageReader | undefined;
  #result: StreamResult = MORE;

  /** @throws RangeError if our own label is longer than 255 bytes. */
  constructor(options: StreamDecodeOptions) {
    this.#options = options;
    this.#label = labelBytes(options.label);
    this.#limits = { ...DEFAULT_LIMITS, ...options.limits };
  }

  push(chunk: Uint8Array): StreamResult {
    if (this.#result.kind !== 'more') return this.#result;
    if (this.#received.length + chunk.length > this.#limits.streamBytes) {
      return this.#finish(this.#tooLarge());
    }
    this.#received.append(chunk);
    try {
      return this.#finish(this.#decode(this.#received.view()));
    } catch (error) {
      return this.#needMore(error);
    }
  }

  /**
   * Must be called when the peer has ended its side: an incomplete message then becomes a problem.
   */
  end(): StreamResult {
    if (this.#result.kind !== 'more') return this.#result;
    const detail = `the stream ended after ${this.#received.length} bytes`;
    return this.#finish({ kind: 'problem', problem: { code: 'truncated', detail } });
  }

  #decode(bytes: Uint8Array): StreamResult {
    const isAcceptor = this.#options.role === 'acceptor';
    const start = isAcceptor ? labelHeaderLength(bytes, this.#label) : 0;
    const type = bytes[start];
    if (type === undefined) throw new WireError('truncated', 'no message yet', start + 1);
    if (type === MessageType.encrypt) return this.#decodeWhole(this.#decrypt(bytes, start));
    if (this.#options.keyring !== undefined && this.#options.acceptPlaintext !== true) {
      if (!PLAIN_TYPES.has(type))
        throw new WireError('unknown-type', 'the stream does not use the gossip protocol');
      throw new WireError(
        'not-encrypted',
        'the stream is not encrypted, but encryption is enabled',
      );
    }
    if (type === MessageType.compress) return this.#readBody(this.#inflate(bytes, start));
    this.#plain ??= new StreamMessageReader(start, this.#limits);
    return messageResult(this.#plain, bytes);
  }

  #decrypt(bytes: Uint8Array, start: number): Uint8Array {
    const { keyring } = this.#options;
    if (keyring === undefined) {
      throw new WireError(
        'encryption-not-configured',
        'the stream is encrypted, but this node has no gossip key',
      );
    }
    const blobAt = start + ENCRYPTED_HEADER_BYTES;
    if (bytes.length < blobAt) throw new WireError('truncated', 'no length yet', blobAt);
    const header = bytes.subarray(start, blobAt);
    const length = new DataView(header.buffer, header.byteOffset).getUint32(1);
    if (length > MAX_ENCRYPTED_STREAM_BYTES) {
      throw new WireError('too-large', 'an encrypted stream of more than 20 MiB');
    }
    const end = blobAt + length;
    if (bytes.length < end) throw new WireError('truncated', 'encrypted data incomplete', end);
    return decrypt(bytes.subarray(blobAt, end), keyring, Buffer.concat([header, this.#label]));
  }

  #inflate(bytes: Uint8Array, start: number): Uint8Array {
    return inflate(new MsgpackReader(bytes, start + 1), this.#limits.streamInflatedBytes);
  }

  /** Reads decrypted data, which is complete and may be compressed. */
  #decodeWhole(body: Uint8Array): StreamResult {
    if (body[0] !== MessageType.compress) return this.#readBody(body);
    return this.#readBody(withFinalErrors(() => this.#inflate(body, 0)));
  }

  /**
   * Reads a complete message whose compression, if any, is undone; it is never compressed twice.
   */
  #readBody(body: Uint8Array): StreamResult {
    return withFinalErrors(() => messageResult(new StreamMessageReader(0, this.#limits), body));
  }

  #needMore(error: unknown): StreamResult {
    const neededBytes = error instanceof WireError ? error.neededBytes : undefined;
    if (neededBytes === undefined) {
      return this.#finish({ kind: 'problem', problem: problemOf(error) });
    }
    if (neededBytes > this.#limits.streamBytes) return this.#finish(this.#tooLarge());
    return MORE;
  }

  #tooLarge(): StreamResult {
    const detail = `a stream of more than ${this.#limits.streamBytes} bytes`;
    return { kind: 'problem', problem: { code: 'too-large', detail } };
  }

  #finish(result: StreamResult): StreamResult {
    this.#result = result;
    this.#received.clear();
    this.#plain = undefined;
    return result;
  }
}

function messageResult(reader: StreamMessageReader, bytes: Uint8Array): StreamResult {
  return { kind: 'message', message: reader.read(bytes), problems: reader.problems };
}

/** Runs `decode` on complete data, and makes its errors final: more input cannot help there. */
function withFinalErrors<T>(decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    throw new WireError(error.code, error.message);
  }
}

const ERROR = { Error: lossyText(MAX_ERROR_TEXT_BYTES) } as const;
const USER_HEADER = { UserMsgLen: count } as const;

/** The first byte of "HTTP/1.1 400", which is how an HTTP server answers unreadable input. */
const httpFirstByte = 'H'.charCodeAt(0);

/** Reads a bare message of a stream, from input that may still be growing. */
class StreamMessageReader {
  readonly #start: number;
  readonly #limits: WireLimits;
  #pushPull: PushPullReader | undefined;

  /** `start` is the offset of the type byte. */
  constructor(start: number, limits: WireLimits) {
    this.#start = start;
    this.#limits = limits;
  }

  get problems(): readonly WireProblem[] {
    return this.#pushPull?.problems ?? [];
  }

  /**
   * Reads the message. `bytes` must begin with those of the previous call.
   * @throws WireError, with `neededBytes` when more input may help.
   */
  read(bytes: Uint8Array): StreamMessage {
    const type = bytes[this.#start];
    const bodyAt = this.#start + 1;
    switch (type) {
      case undefined:
        throw new WireError('truncated', 'no message', bodyAt);
      case MessageType.pushPull:
        this.#pushPull ??= new PushPullReader(bodyAt, this.#limits);
        return this.#pushPull.read(bytes);
      case MessageType.ping:
        return readPing(new MsgpackReader(bytes, bodyAt));
      case MessageType.ack:
        return readAck(new MsgpackReader(bytes, bodyAt));
      case MessageType.user:
        return this.#readUser(new MsgpackReader(bytes, bodyAt));
      case MessageType.error:
        return readError(new MsgpackReader(bytes, bodyAt));
      case httpFirstByte:
        throw new WireError(
          'unknown-type',
          "this is an HTTP port, possibly etcd's: --bootstrap-addrs needs the gossip port " +
            '(7980 by default)',
        );
      default:
        throw new WireError('unknown-type', `message type ${type} is not valid in a stream`);
    }
  }

  #readUser(reader: MsgpackReader): UserMessage {
    const { UserMsgLen: bodyBytes } = readStruct(reader, USER_HEADER);
    const { userStateBytes } = this.#limits;
    if (bodyBytes > userStateBytes) {
      throw new WireError('too-large', `a user message of more than ${userStateBytes} bytes`);
    }
    return { type: 'user', body: new Uint8Array(reader.take(bodyBytes)) };
  }
}

function readError(reader: MsgpackReader): StreamError {
  return { type: 'error', message: readStruct(reader, ERROR).Error };
}

const INITIAL_BYTES = 1024;

/** Collects chunks. It grows with the bytes that have arrived, never with an announced length. */
class GrowingBuffer {
  #bytes = new Uint8Array(0);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  append(chunk: Uint8Array): void {
    const length = this.#length + chunk.length;
    if (length > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(length, INITIAL_BYTES, this.#bytes.length * 2));
      larger.set(this.view());
      this.#bytes = larger;
    }
    this.#bytes.set(chunk, this.#length);
    this.#length = length;
  }

  /** Returns the collected bytes; valid until the next change. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  clear(): void {
    this.#bytes = new Uint8Array(0);
    this.#length = 0;
  }
}
