import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import { subscribe } from '../../../base/clock/deadline.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { EtcdError, errorAtEndpoint } from './etcd-error.ts';
import { type GrpcMessage, grpcRequest, grpcResponse } from './grpc-over-http2.ts';
import { plainReason } from './plain-reason.ts';

const maxResponseBytes = 64 * 1024;

export interface UnaryCall extends GrpcMessage {
  readonly method: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Makes a call with one small response, on a session that stays open. Rejects with an `EtcdError`.
 * It uses a plain timer, because a `deadline` would outlive each of thousands of calls.
 */
export async function unaryCall(
  url: string,
  session: ClientHttp2Session,
  call: UnaryCall,
): Promise<Buffer> {
  const { method, signal, timeoutMs } = call;
  let request: ClientHttp2Stream | undefined;
  const expire = () =>
    request?.destroy(new EtcdError('deadline', `no answer within ${timeoutMs} ms.`));
  const timer = setTimeout(expire, timeoutMs);
  const unsubscribe = signal && subscribe(signal, () => request?.destroy(new Error('cancelled')));
  try {
    signal?.throwIfAborted();
    request = grpcRequest(session, method, call);
    return await grpcResponse(request, maxResponseBytes);
  } catch (error) {
    if (error instanceof EtcdError) throw errorAtEndpoint(url, error);
    const code = signal?.aborted ? 'aborted' : 'unavailable';
    throw new EtcdError(code, `${url}: ${plainReason(textOf(error))}.`, error);
  } finally {
    clearTimeout(timer);
    unsubscribe?.();
  }
}
