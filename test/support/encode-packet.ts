import type { PacketMessage } from '../../src/adapters/gossip/messages.ts';
import { encodeMessage } from '../../src/adapters/gossip/wire/message-encode.ts';
import {
  encodePacketParts,
  type PacketEncodeOptions,
} from '../../src/adapters/gossip/wire/packet-encode.ts';

/** Encodes messages into one datagram, as another node of a pool would. */
export function encodePacket(
  messages: readonly PacketMessage[],
  options: PacketEncodeOptions = {},
): Uint8Array {
  return encodePacketParts(messages.map(encodeMessage), options);
}
