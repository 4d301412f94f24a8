import protobuf from 'protobufjs';
import { EtcdError } from './etcd-error.ts';
import { decodeWatchAnswer, type WatchResponse } from './watch-messages.ts';

const prefixBytes = 5;
/** A longer message is decoded in pieces of about this size. */
const pieceBytes = 2 * 1024 * 1024;

/**
 * Decodes the gRPC stream of a watch. One message can hold a million events, or a thousand large
 * revisions, so a long one is yielded as several partial answers while it arrives.
 */
export async function* answersIn(chunks: AsyncIterable<Buffer>): AsyncGenerator<WatchResponse> {
  let first: WatchResponse | null = null;
  for await (const pieces of piecesIn(chunks)) {
    const answers: WatchResponse[] = [];
    try {
      for (const { bytes, isLast } of pieces) {
        const response = decodeWatchAnswer(bytes);
        // The events are the last fields of a message, so the first piece has all the others.
        first ??= { ...response, events: [] };
        answers.push({ ...first, events: response.events, isPartial: first.isPartial || !isLast });
        if (isLast) first = null;
      }
    } finally {
      // The events before an error still count. After a compaction, etcd cannot send them again.
      yield* withLeasesAhead(answers);
    }
  }
}

function withLeasesAhead(answers: readonly WatchResponse[]): readonly WatchResponse[] {
  const ids = new Set<string>();
  for (const { events } of answers) {
    for (const { event } of events)
      if (event.kind === 'put' && event.leaseId !== undefined) ids.add(event.leaseId);
  }
  if (ids.size === 0) return answers;
  const first = answers.find(({ events }) => events.length > 0);
  return answers.map((answer) => (answer === first ? { ...first, leasesAhead: [...ids] } : answer));
}

/** A part of a message that is itself a valid protobuf message. */
interface Piece {
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

/** Cuts messages between their fields, and yields the pieces that each chunk completes. */
async function* piecesIn(chunks: AsyncIterable<Buffer>): AsyncGenerator<readonly Piece[]> {
  let buffered: Buffer[] = [];
  let bufferedBytes = 0;
  let neededBytes = prefixBytes;
  /** The bytes of the current message that have not been yielded; null between messages. */
  let remainingBytes: number | null = null;
  for await (const chunk of chunks) {
    buffered.push(chunk);
    bufferedBytes += chunk.length;
    if (bufferedBytes < neededBytes) continue;
    let rest = buffered.length === 1 ? chunk : Buffer.concat(buffered);
    // Chunks that outlive the consumer's work could only be freed by a full garbage collection.
    buffered = [];
    const pieces: Piece[] = [];
    while (rest.length >= (remainingBytes ?? prefixBytes)) {
      if (remainingBytes === null) {
        if (rest[0] !== 0)
          throw new EtcdError(
            'unexpected-answer',
            'etcd sent compressed watch events, which e2d does not support.',
          );
        [remainingBytes, rest] = [rest.readUInt32BE(1), rest.subarray(prefixBytes)];
      } else {
        pieces.push({ bytes: rest.subarray(0, remainingBytes), isLast: true });
        [remainingBytes, rest] = [null, rest.subarray(remainingBytes)];
      }
    }
    const cut = rest.length >= pieceBytes ? endOfWholeFields(rest) : 0;
    if (remainingBytes !== null && cut > 0) {
      pieces.push({ bytes: rest.subarray(0, cut), isLast: false });
      [remainingBytes, rest] = [remainingBytes - cut, rest.subarray(cut)];
    }
    // Doubling keeps the copying linear when a single event is longer than a piece.
    neededBytes = Math.min(remainingBytes ?? prefixBytes, Math.max(pieceBytes, 2 * rest.length));
    if (rest.length > 0) buffered.push(rest);
    bufferedBytes = rest.length;
    yield pieces;
  }
}

function endOfWholeFields(bytes: Buffer): number {
  const reader = protobuf.Reader.create(bytes);
  let end = 0;
  try {
    for (; end < bytes.length; end = reader.pos) reader.skipType(reader.uint32() & 7);
  } catch {
    // The last field is incomplete. If it is malformed instead, decoding it will fail.
  }
  return end;
}
