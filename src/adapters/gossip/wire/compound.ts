import { MessageType } from './message-type.ts';
import { WireError } from './wire-problem.ts';

/** The most parts in a compound: memberlist before 0.3.2 misreads one with more. */
export const MAX_COMPOUND_PARTS = 127;
/** The number of bytes that a compound adds to a packet, and that each of its parts adds. */
export const COMPOUND_OVERHEAD_BYTES = 2;
export const PART_OVERHEAD_BYTES = 2;

/**
 * Packs encoded messages into one.
 * @throws RangeError for more than 127 parts, or a part of 0 or more than 65,535 bytes.
 */
export function encodeCompound(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length > MAX_COMPOUND_PARTS) {
    throw new RangeError(
      `a compound message holds at most ${MAX_COMPOUND_PARTS} parts, not ${parts.length}`,
    );
  }
  const lengths = Buffer.alloc(COMPOUND_OVERHEAD_BYTES + PART_OVERHEAD_BYTES * parts.length);
  lengths[0] = MessageType.compound;
  lengths[1] = parts.length;
  let offset = COMPOUND_OVERHEAD_BYTES;
  for (const part of parts) {
    if (part.length === 0) throw new RangeError('a compound message has an empty part');
    offset = lengths.writeUInt16BE(part.length, offset);
  }
  return Buffer.concat([lengths, ...parts]);
}

/** Returns the complete parts of a compound, and the problem with the rest, if there is one. */
export function splitCompound(compound: Uint8Array): {
  readonly parts: readonly Uint8Array[];
  readonly problem?: WireError;
} {
  const count = compound[1];
  const table = new DataView(compound.buffer, compound.byteOffset, compound.length);
  let offset = COMPOUND_OVERHEAD_BYTES + PART_OVERHEAD_BYTES * (count ?? 0);
  if (count === undefined || compound.length < offset) {
    return {
      parts: [],
      problem: new WireError('truncated', 'the header of a compound message is truncated'),
    };
  }
  const parts: Uint8Array[] = [];
  for (let index = 0; index < count; index += 1) {
    const length = table.getUint16(COMPOUND_OVERHEAD_BYTES + PART_OVERHEAD_BYTES * index);
    if (offset + length > compound.length) {
      const problem = `a compound message is missing ${count - index} of its ${count} parts`;
      return { parts, problem: new WireError('truncated', problem) };
    }
    parts.push(compound.subarray(offset, offset + length));
    offset += length;
  }
  return { parts };
}
