import type { ClientHttp2Session } from 'node:http2';
import type { EndpointTls } from './connection.ts';
import { CompactedFault, EtcdFault, faultAt } from './etcd-fault.ts';
import { dialHttp2, grpcRequest } from './grpc-over-http2.ts';
import { faultOfGrpcStatus } from './grpc-status.ts';
import { loadEtcd3 } from './load-etcd3.ts';
import type { WatchAnswer } from './watch-messages.ts';

export interface WatchCall {
  readonly tls?: EndpointTls | undefined;
  /** The first revision to watch. */
  readonly from: number;
  readonly signal: AbortSignal;
}

/** gRPC's error for a message of 2 GiB or more, which etcd cannot send. */
const tooLong = /message (?:larger than max|too large)/;

/** There may be no events for hours, so pings check that the server is still there. */
const pingEveryMs = 10_000;

/**
 * Watches all keys over a separate connection, which closes when the answers end or fail, or when
 * the signal fires. The first answer has no events and confirms that the watch has started. While
 * the consumer is not reading, etcd keeps new events until they are compacted.
 *
 * Fragments are requested only for an answer that is too large for gRPC. The time that etcd needs
 * to split an answer is quadratic in its events: minutes for 150,000 deleted keys.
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
      const isTooLong = problem instanceof EtcdFault && tooLong.test(problem.message);
      if (!isTooLong || inFragments) throw problem;
    }
  }
}

async function* answersOf(
  url: string,
  { tls, from, signal }: WatchCall,
  inFragments: boolean,
): AsyncGenerator<WatchAnswer> {
  const { answersIn, encodeWatch } = await loadEtcd3();
  const failed = (text: string, cause?: unknown) =>
    new EtcdFault(signal.aborted ? 'aborted' : 'unavailable', `${url}: ${text}`, cause);
  if (signal.aborted) throw failed('the request was cancelled.');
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
    // The reader gets the error. Once there is no reader, an unhandled error would crash the
    // process.
    request.on('error', () => undefined);
    let outcome: EtcdFault | null | undefined;
    const note = (headers: Parameters<typeof faultOfGrpcStatus>[0]) => {
      outcome ??= faultOfGrpcStatus(headers);
    };
    request.once('response', note).once('trailers', note);
    yield* answersIn(request);
    throw outcome ?? failed('the watch ended.');
  } catch (problem) {
    if (signal.aborted) throw failed('the request was cancelled.', problem);
    if (problem instanceof CompactedFault) throw problem;
    if (problem instanceof EtcdFault) throw faultAt(url, problem);
    throw failed('the watch was interrupted.', problem);
  } finally {
    stopPinging();
    signal.removeEventListener('abort', end);
    session.destroy();
  }
}

/** Destroys the session when the server stops answering pings. */
function keepPinging(session: ClientHttp2Session): () => void {
  let isAnswered = true;
  const timer = setInterval(() => {
    if (session.connecting) return;
    if (!isAnswered || session.destroyed) {
      session.destroy(new Error('the keep-alive ping timed out'));
      return;
    }
    isAnswered = false;
    session.ping(() => {
      isAnswered = true;
    });
  }, pingEveryMs);
  return () => clearInterval(timer);
}
