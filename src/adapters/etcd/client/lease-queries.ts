import type { ClientHttp2Session } from 'node:http2';
import { subscribe } from '../../../base/clock/deadline.ts';
import type { Attempt, EndpointTls } from './connection.ts';
import type { LeaseId } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';
import { dialHttp2 } from './grpc-over-http2.ts';
import { loadEtcd3 } from './load-etcd3.ts';
import { unaryCall } from './unary-call.ts';

/** Load balancers silently drop a connection that is idle for a minute or more. */
const maxIdleMs = 30_000;
const method = 'Lease/LeaseTimeToLive';

/**
 * Asks for the granted TTL of leases over plain HTTP/2. A backup may need one query for each write,
 * and the gRPC client takes several times as much CPU for it. The connection is separate, so that
 * no answer waits behind a snapshot or a watch.
 */
export class LeaseQueries {
  readonly #url: string;
  readonly #currentTls: () => EndpointTls | undefined;
  readonly #closed: AbortSignal;
  #session: ClientHttp2Session | undefined;
  #certificate: Buffer | undefined;

  constructor(url: string, currentTls: () => EndpointTls | undefined, closed: AbortSignal) {
    this.#url = url;
    this.#currentTls = currentTls;
    this.#closed = closed;
  }

  async grantedTime(id: LeaseId, attempt: Attempt): Promise<number | null> {
    const { decodeMessage, encodeMessage } = await loadEtcd3();
    if (this.#closed.aborted) throw cancelled();
    const message = encodeMessage('LeaseTimeToLiveRequest', { id });
    const session = this.#currentSession();
    try {
      const bytes = await unaryCall(this.#url, session, { method, message, ...attempt });
      const { ttl, grantedTtl } = decodeMessage('LeaseTimeToLiveResponse', bytes);
      return ttl.toNumber() < 0 ? null : grantedTtl.toNumber();
    } catch (error) {
      // The connection may be dead. Its other queries can still finish, and new ones dial again.
      if (error instanceof EtcdError && error.code === 'deadline') session.close();
      throw error;
    }
  }

  #currentSession(): ClientHttp2Session {
    const tls = this.#currentTls();
    // etcd takes the user from the certificate with which the connection began.
    if (tls?.certificate !== this.#certificate) this.#session?.close();
    if (this.#session && !this.#session.closed && !this.#session.destroyed) return this.#session;
    const session = dialHttp2(this.#url, tls);
    const unsubscribe = subscribe(this.#closed, () => session.destroy(cancelled()));
    // Each open query gets the error too.
    session.on('error', () => undefined).once('close', unsubscribe);
    session.setTimeout(maxIdleMs, () => session.close());
    session.unref();
    [this.#session, this.#certificate] = [session, tls?.certificate];
    return session;
  }
}

function cancelled(): EtcdError {
  return new EtcdError('aborted', 'the request was cancelled.');
}
