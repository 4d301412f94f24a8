import type { EndpointTls } from './connection.ts';
import type { WatchOptions } from './endpoint.ts';
import { CompactedError, EtcdError, errorAtEndpoint } from './etcd-error.ts';
import { type CallSession, type Dialling, dialHttp2, grpcRequest } from './grpc-over-http2.ts';
import { errorOfGrpcStatus } from './grpc-status.ts';
import { loadEtcd3 } from './load-etcd3.ts';
import type { WatchResponse } from './watch-messages.ts';

export interface WatchCall extends WatchOptions, Dialling {
  readonly tls?: EndpointTls | undefined;
  /** Returns a current auth token. etcd checks it only when a watch starts. */
  readonly token?: () => Promise<string | null>;
}

/** gRPC's error for a message of 2 GiB or more, which etcd cannot send. */
const tooLong = /message (?:larger than max|too large)/;

/** There may be no events for hours, so pings check that the server is still there. */
const pingEveryMs = 10_000;

/**
 * Watches keys over a separate connection, which closes when the answers end or fail, or when
 * the signal fires. The first answer has no events and confirms that the watch has started. While
 * the consumer is not reading, etcd keeps new events until they are compacted.
 *
 * Fragments are requested only for an answer that is too large for gRPC. The time that etcd needs
 * to split an answer is quadratic in its events: minutes for 150,000 deleted keys.
 */
export async function* watchKeys(url: string, call: WatchCall): AsyncGenerator<WatchResponse> {
  let { from } = call;
  for (let inFragments = false; ; inFragments = !inFragments) {
    try {
      for await (const response of watchResponses(url, { ...call, from }, inFragments)) {
        const last = response.events.at(-1)?.revision;
        yield response;
        if (last === undefined || response.isPartial) continue;
        from = last + 1;
        if (inFragments) break;
      }
    } catch (error) {
      const isTooLong = error instanceof EtcdError && tooLong.test(error.message);
      if (!isTooLong || inFragments) throw error;
    }
  }
}

async function* watchResponses(
  url: string,
  { tls, token: currentToken, from, prefix, signal, dial = dialHttp2 }: WatchCall,
  inFragments: boolean,
): AsyncGenerator<WatchResponse> {
  const { answersIn, encodeWatch, inBatches } = await loadEtcd3();
  const token = (await currentToken?.()) ?? null;
  const watchError = (text: string, cause?: unknown) =>
    new EtcdError(signal.aborted ? 'aborted' : 'unavailable', `${url}: ${text}`, cause);
  if (signal.aborted) throw watchError('the request was cancelled.');
  const session = dial(url, tls);
  const closeSession = () => session.destroy();
  signal.addEventListener('abort', closeSession, { once: true });
  // etcd announces a graceful stop with GOAWAY, and then waits up to 7 s for open watches.
  if (prefix !== undefined) session.once('goaway', closeSession);
  const stopPinging = prefix === undefined ? keepPinging(session) : null;
  try {
    const request = grpcRequest(session, 'Watch/Watch', {
      message: encodeWatch(from, { inFragments, prefix }),
      token,
      stays: true,
    });
    session.on('error', (error) => request.destroy(error));
    // The reader gets the error. Once there is no reader, an unhandled error would crash the
    // process.
    request.on('error', () => undefined);
    let outcome: EtcdError | null | undefined;
    const recordStatus = (headers: Parameters<typeof errorOfGrpcStatus>[0]) => {
      outcome ??= errorOfGrpcStatus(headers);
    };
    request.once('response', recordStatus).once('trailers', recordStatus);
    yield* answersIn(inBatches(request));
    throw outcome ?? watchError('the watch ended.');
  } catch (error) {
    if (signal.aborted) throw watchError('the request was cancelled.', error);
    if (error instanceof CompactedError) throw error;
    if (error instanceof EtcdError) throw errorAtEndpoint(url, error);
    throw watchError('the watch was interrupted.', error);
  } finally {
    stopPinging?.();
    signal.removeEventListener('abort', closeSession);
    session.destroy();
  }
}

/** Destroys the session when the server stops answering pings. */
function keepPinging(session: CallSession): () => void {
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
