import type {
  ClientHttp2Session,
  ClientHttp2Stream,
  IncomingHttpHeaders,
  OutgoingHttpHeaders,
} from 'node:http2';
import { connect as dialSocket } from 'node:net';
import { loadHttp2 } from '../../../base/http/network-modules.ts';
import { type EndpointTls, socketTls } from './connection.ts';
import type { EtcdError } from './etcd-error.ts';
import { errorOfGrpcStatus } from './grpc-status.ts';

/** The flow control window: how many unread bytes etcd may send. */
const windowBytes = 2 * 1024 * 1024;
const prefixBytes = 5;

/** What a call uses of an HTTP/2 session. The call destroys it when it ends. */
export interface CallSession {
  readonly connecting: boolean;
  readonly destroyed: boolean;
  request(headers: OutgoingHttpHeaders): ClientHttp2Stream;
  ping(onAnswer: () => void): unknown;
  destroy(error?: Error): void;
  on(event: 'error', listener: (error: Error) => void): unknown;
  once(event: 'goaway', listener: () => void): unknown;
}

export interface Dialling {
  /** Replaces `dialHttp2`, for a call that must use an existing connection. */
  readonly dial?: (url: string, tls: EndpointTls | undefined) => CallSession;
}

/**
 * Opens an HTTP/2 session for calls that the gRPC client cannot make, or not fast enough. `url` may
 * be `unix:` and the path of a socket. The caller must end the session.
 */
export function dialHttp2(url: string, tls: EndpointTls | undefined): ClientHttp2Session {
  const [, socket] = /^unix:(.*)$/s.exec(url) ?? [];
  const session = loadHttp2().connect(socket === undefined ? url : 'http://localhost', {
    settings: { enablePush: false, initialWindowSize: windowBytes },
    ...(socket === undefined ? {} : { createConnection: () => dialSocket(socket) }),
    ...socketTls(tls),
  });
  session.once('connect', () => {
    // The caller may have destroyed the session in the same tick.
    if (!session.destroyed) session.setLocalWindowSize(windowBytes);
  });
  return session;
}

export interface GrpcMessage {
  readonly message?: Buffer;
  readonly token?: string | null;
  /** Makes etcd fail the call at once if there is no leader. */
  readonly requiresLeader?: boolean;
  /** Keeps the request open, for calls whose response stream ends when the request ends. */
  readonly stays?: boolean;
}

/** Sends the one message of a call; `method` is e.g. `Maintenance/Snapshot`. */
export function grpcRequest(
  session: Pick<CallSession, 'request'>,
  method: string,
  { message = Buffer.alloc(0), token = null, requiresLeader, stays: staysOpen }: GrpcMessage = {},
): ClientHttp2Stream {
  const request = session.request({
    ':method': 'POST',
    ':path': `/etcdserverpb.${method}`,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...(token === null ? {} : { token }),
    ...(requiresLeader && { hasleader: 'true' }),
  });
  const prefix = Buffer.alloc(prefixBytes);
  prefix.writeUInt32BE(message.length, 1);
  const bytes = Buffer.concat([prefix, message]);
  if (staysOpen) request.write(bytes);
  else request.end(bytes);
  return request;
}

/** Reads the one message of a response. Rejects with an `EtcdError` if etcd sent an error. */
export function grpcResponse(request: ClientHttp2Stream, maxBytes = Infinity): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    let statusError: EtcdError | null | undefined;
    const recordStatus = (headers: IncomingHttpHeaders) => {
      statusError = errorOfGrpcStatus(headers);
    };
    request.once('response', recordStatus).once('trailers', recordStatus);
    request.on('data', (chunk: Buffer) => {
      sizeBytes += chunk.length;
      if (sizeBytes > maxBytes) request.destroy(new Error('the response is too large'));
      else chunks.push(chunk);
    });
    request.on('error', (error) => reject(statusError ?? error));
    request.once('close', () => {
      if (statusError === null) resolve(Buffer.concat(chunks).subarray(prefixBytes));
      else reject(statusError ?? new Error('the connection was closed'));
    });
  });
}
