export type WireProblemCode =
  | 'truncated'
  | 'malformed'
  | 'too-large'
  | 'too-deep'
  | 'unknown-type'
  | 'bad-checksum'
  | 'bad-compression'
  | 'label-mismatch'
  | 'undecryptable'
  /** Plaintext where a keyring asks for encryption. */
  | 'not-encrypted'
  /** Encrypted, and this node has no keyring. */
  | 'encryption-not-configured'
  /** A bug in this decoder, and never the peer's fault. */
  | 'internal';

/** Why received data could not be decoded. `detail` is one clause, and never quotes the data. */
export interface WireProblem {
  readonly code: WireProblemCode;
  readonly detail: string;
}

/**
 * Aborts a decoder. It never leaves this directory, because the outer decoders turn it into data.
 */
export class WireError extends Error {
  override readonly name = 'WireError';
  readonly code: WireProblemCode;
  /** With `truncated`: how long the input must be for the decoder to get further, in bytes. */
  readonly neededBytes: number | undefined;

  constructor(code: WireProblemCode, detail: string, neededBytes?: number) {
    // The stack is never read, and capturing it costs more than decoding a packet.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(detail);
    Error.stackTraceLimit = stackTraceLimit;
    this.code = code;
    this.neededBytes = neededBytes;
  }
}

export function problemOf(thrown: unknown): WireProblem {
  if (thrown instanceof WireError) return { code: thrown.code, detail: thrown.message };
  const detail = thrown instanceof Error ? thrown.message : String(thrown);
  return { code: 'internal', detail };
}
