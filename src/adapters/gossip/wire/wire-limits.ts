const KIBI = 1024;
const MEBI = 1024 * KIBI;

/**
 * The limits on what a decoder spends on one packet or stream, whatever lengths and counts the
 * sender claims.
 */
export interface WireLimits {
  /** The most bytes that all compressed parts of one packet may expand to together. */
  readonly packetInflatedBytes: number;
  /** The deepest nesting of compounds and compressed parts in one packet. */
  readonly packetDepth: number;
  readonly packetMessages: number;
  /** Bytes accepted on one stream, label, encryption and compression included. */
  readonly streamBytes: number;
  readonly streamInflatedBytes: number;
  readonly pushPullNodes: number;
  /** The most bytes of user state in a push/pull, or of a user message on a stream. */
  readonly userStateBytes: number;
}

export const DEFAULT_LIMITS: WireLimits = {
  packetInflatedBytes: 256 * KIBI,
  packetDepth: 8,
  packetMessages: 1024,
  streamBytes: 20 * MEBI + KIBI,
  streamInflatedBytes: 20 * MEBI,
  pushPullNodes: 65_536,
  userStateBytes: 20 * MEBI,
};

/** Longest encrypted blob that memberlist takes from, or sends on, a stream. */
export const MAX_ENCRYPTED_STREAM_BYTES = 20 * MEBI;

/** Fixed by memberlist: metadata longer than this makes its nodes panic. */
export const MAX_META_BYTES = 512;

/**
 * Longest node name taken from the network. memberlist sets no limit, but an alive message with
 * a longer name and full metadata would no longer fit one packet, and so could not be gossiped on.
 */
export const MAX_NAME_BYTES = 512;

export const MAX_ERROR_TEXT_BYTES = 4096;

/** The most problems reported for one packet or stream; a packet is not read any further then. */
export const MAX_PROBLEMS = 16;
