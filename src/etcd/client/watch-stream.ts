import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import type { EndpointTls } from './connection.ts';
import { CompactedFault, EtcdFault, faultAt } from './etcd-fault.ts';
import { dialHttp2, grpcRequest } from './grpc-over-http2.ts';
import { faultOfGrpcStatus } from './grpc-status.ts';
import { decodeWatchAnswer, encodeWatch, type WatchAnswer } from './watch-messages.ts';

export interface WatchCall {
  readonly tls?: EndpointTls | undefined;
  /** The first revision whose events are wanted. */
  readonly from: number;
  readonly signal: AbortSignal;
  /** The size of the longest answer that is taken whole; 32 MiB by default. */
  readonly wholeBytes?: number;
}

class TooLong extends Error {}

const prefixBytes = 5;
/** No event may come for hours: whether anybody is there is asked apart from that. */
const pingEveryMs = 10_000;

/**
 * Watches all keys over a connection of its own, which ends with the answers, whichever way they
 * end, and with the signal. The first answer has no events: it tells that the watch has begun.
 * While nobody reads on, etcd keeps what comes, and forgets it only by a compaction.
 *
 * Only an answer that is too long for memory is asked for again in fragments. etcd takes a time
 * to cut them that grows with the square of their events: minutes for 150,000 deleted keys.
 */
export async function* watchAllKeys(url: string, call: WatchCall): AsyncGenerator<WatchAnswer> {
  let { from } = call;
  for (let inFragments = false; ; inFragments = !inFragments) {
    try {
      for await (const answer of answersOf(url, { ...call, from }, inFragments)) {
        const last = answer.events.at(-1)?.revision;
        yield answer;
        if (last === undefined || answer.isPartial) continue;
        from = last + 1;
        if (inFragments) break;
      }
    } catch (problem) {
      if (!(problem instanceof TooLong)) throw problem;
    }
  }
}

async function* answersOf(
  url: string,
  { tls, from, signal, wholeBytes = 32 * 2 ** 20 }: WatchCall,
  inFragments: boolean,
): AsyncGenerator<WatchAnswer> {
  const failed = (text: string, cause?: unknown) =>
    new EtcdFault(signal.aborted ? 'aborted' : 'unavailable', `${url}: ${text}`, cause);
  if (signal.aborted) throw failed('the call was ended by its caller.');
  const session = dialHttp2(url, tls);
  const end = () => session.destroy();
  signal.addEventListener('abort', end, { once: true });
  const stopPinging = keepPinging(session);
  try {
    const request = grpcRequest(session, 'Watch/Watch', {
      message: encodeWatch(from, { inFragments }),
      stays: true,
    });
    session.on('error', (problem) => request.destroy(problem));
    // Whoever reads it is told. Once nobody does, it would end the process.
    request.on('error', () => undefined);
    let outcome: EtcdFault | null | undefined;
    const note = (headers: Parameters<typeof faultOfGrpcStatus>[0]) => {
      outcome ??= faultOfGrpcStatus(headers);
    };
    request.once('response', note).once('trailers', note);
    const mostBytes = inFragments ? Number.POSITIVE_INFINITY : wholeBytes;
    for await (const message of messagesOf(request, mostBytes)) yield decodeWatchAnswer(message);
    throw outcome ?? failed('the watch ended.');
  } catch (problem) {
    if (signal.aborted) throw failed('the call was ended by its caller.', problem);
    if (problem instanceof TooLong || problem instanceof CompactedFault) throw problem;
    if (problem instanceof EtcdFault) throw faultAt(url, problem);
    throw failed('the watch broke off.', problem);
  } finally {
    stopPinging();
    signal.removeEventListener('abort', end);
    session.destroy();
  }
}

/** Ends a session at whose other end nobody answers any more. */
function keepPinging(session: ClientHttp2Session): () => void {
  let isAnswered = true;
  const timer = setInterval(() => {
    if (session.connecting) return;
    if (!isAnswered || session.destroyed) {
      session.destroy(new Error('nobody answered for a while'));
      return;
    }
    isAnswered = false;
    session.ping(() => {
      isAnswered = true;
    });
  }, pingEveryMs);
  return () => clearInterval(timer);
}

/** Yields the messages of a gRPC stream, each valid until the next is asked for. */
async function* messagesOf(request: ClientHttp2Stream, mostBytes: number): AsyncGenerator<Buffer> {
  let held: Buffer[] = [];
  let heldBytes = 0;
  let neededBytes = prefixBytes;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    held.push(chunk);
    heldBytes += chunk.length;
    if (heldBytes < neededBytes) continue;
    const bytes = held.length === 1 ? chunk : Buffer.concat(held);
    let at = 0;
    for (;;) {
      const left = bytes.length - at;
      neededBytes = prefixBytes + (left < prefixBytes ? 0 : bytes.readUInt32BE(at + 1));
      if (neededBytes > mostBytes) throw new TooLong();
      if (left < neededBytes) break;
      if (bytes[at] !== 0) throw new EtcdFault('unexpected-answer', 'etcd compresses its events.');
      yield bytes.subarray(at + prefixBytes, at + neededBytes);
      at += neededBytes;
    }
    held = at === bytes.length ? [] : [bytes.subarray(at)];
    heldBytes = bytes.length - at;
  }
}
