import { deadline, hasExpired } from '../../../base/clock/deadline.ts';
import type { EndpointTls } from './connection.ts';
import type { CallOptions, KeyspaceHash } from './endpoint.ts';
import { EtcdError, errorAtEndpoint } from './etcd-error.ts';
import { dialHttp2, grpcRequest, grpcResponse } from './grpc-over-http2.ts';
import { loadEtcd3 } from './load-etcd3.ts';

/** Hashing reads every key, possibly from a slow disk. */
const defaultTimeoutMs = 60_000;
const maxResponseBytes = 64 * 1024;

interface HashRequest extends CallOptions {
  readonly revision: number;
  readonly token?: string | null;
}

/**
 * Calls `Maintenance.HashKV` over a separate connection. etcd3 has this call, but under a name that
 * its own gRPC client does not know.
 */
export async function readHashKv(
  url: string,
  tls: EndpointTls | undefined,
  { revision, token = null, signal, timeoutMs = defaultTimeoutMs }: HashRequest,
): Promise<KeyspaceHash> {
  const { decodeMessage, encodeMessage } = await loadEtcd3();
  const timeoutSignal = deadline(timeoutMs, signal);
  const requestError = (text: string, cause: unknown) =>
    hasExpired(timeoutSignal)
      ? new EtcdError(
          'deadline',
          `${url}: the hash request timed out after ${timeoutMs} ms.`,
          cause,
        )
      : new EtcdError(signal?.aborted ? 'aborted' : 'unavailable', `${url}: ${text}`, cause);
  if (timeoutSignal.aborted) throw requestError('the request was cancelled.', timeoutSignal.reason);
  const session = dialHttp2(url, tls);
  const destroy = () => session.destroy(new Error('the request was cancelled'));
  timeoutSignal.addEventListener('abort', destroy);
  try {
    const message = encodeMessage('HashKVRequest', { revision });
    const request = grpcRequest(session, 'Maintenance/HashKV', { message, token });
    const sessionError = new Promise<never>((_, reject) => session.on('error', reject));
    const bytes = await Promise.race([grpcResponse(request, maxResponseBytes), sessionError]);
    const response = decodeMessage('HashKVResponse', bytes, 'etcd sent an invalid hash response.');
    return { revision, hash: response.hash, compactRevision: response.compactRevision.toNumber() };
  } catch (error) {
    if (error instanceof EtcdError) throw errorAtEndpoint(url, error);
    throw requestError('the hash request failed.', error);
  } finally {
    timeoutSignal.removeEventListener('abort', destroy);
    session.destroy();
  }
}
