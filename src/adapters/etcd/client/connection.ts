import { isIP } from 'node:net';
import type { PeerCertificate } from 'node:tls';
import type { CallOptions as GrpcCallOptions, Interceptor } from '@grpc/grpc-js';
import type { Etcd3, IResponseHeader } from 'etcd3';
import type { DataOwner } from '../../../../machines/disk-facts.ts';
import type { ClusterId } from '../../../../machines/facts.ts';
import { subscribe } from '../../../base/clock/deadline.ts';
import { hostOf } from '../../../base/config/host-of.ts';
import type { EtcdLogin } from '../../../base/config/node-config.ts';
import { loadTls } from '../../../base/http/network-modules.ts';
import { tlsOptionsLikeEtcd } from '../../../e2db/tls-options.ts';
import { idFromWire } from './decode.ts';
import type { CallOptions } from './endpoint.ts';
import {
  EtcdError,
  errorAtEndpoint,
  isEtcdAuthError,
  toEtcdError,
  wasNeverSent,
  withKnownCause,
} from './etcd-error.ts';
import { type Etcd3Vendor, loadEtcd3 } from './load-etcd3.ts';
import { LoginSession, type SessionOptions } from './login-session.ts';
import { repeatIfBusy } from './repeat-if-busy.ts';

/** PEM data. Without `ca`, Node's default CAs are trusted. */
export interface EndpointTls {
  readonly ca?: Buffer;
  readonly certificate?: Buffer;
  readonly key?: Buffer;
  /**
   * The advertised host that etcd's certificate must contain, if another address is dialled.
   */
  readonly servername?: string;
}

export interface ConnectionOptions extends Pick<SessionOptions, 'onLogin'> {
  /**
   * The client certificate and trusted CAs. A function is called again for every RPC, because
   * certificates may be renewed.
   */
  readonly tls?: EndpointTls | (() => EndpointTls);
  /**
   * Maps an advertised client URL to the URL to dial instead. The certificate must still contain
   * the advertised host.
   */
  readonly dialled?: ReadonlyMap<string, string>;
  /** Reads the local etcd's `--listen-client-http-urls`. See `httpRouteTo`. */
  readonly httpListeners?: () => Promise<readonly string[]>;
  /** The user to log in as when etcd denies a call. */
  readonly login?: EtcdLogin | undefined;
  /** The auth token to send with every call, for a caller that signs its own. */
  readonly token?: () => string | null;
  /**
   * Called for every failed call, because an operator may need to see errors that callers ignore.
   */
  readonly onError?: (error: EtcdError) => void;
  /** The default timeout of a call. */
  readonly timeoutMs?: number;
  /** True if the caller never writes, so that any call may be repeated. See `repeatIfBusy`. */
  readonly onlyReads?: boolean;
  /**
   * The cluster that must answer (S22). If another one does, a call fails with `wrong-member` and
   * is never sent. Null accepts any cluster.
   */
  readonly clusterId?: ClusterId | null;
}

const defaultTimeoutMs = 2_000;
/** A login waits for a bcrypt hash and a raft entry. */
const loginTimeoutMs = 10_000;

/** One try of a call. */
export interface Attempt extends CallOptions {
  readonly timeoutMs: number;
  readonly requiresLeader: boolean;
  readonly token: string | null;
}

/** Sends one try of a call. Rejects with an `EtcdError`. */
type Transport<T> = (attempt: Attempt) => Promise<T>;

/** Returns the current certificates, for a new connection. */
export function currentEndpointTls({ tls }: ConnectionOptions): EndpointTls | undefined {
  return typeof tls === 'function' ? tls() : tls;
}

/** Converts certificates to Node's socket options. */
export function socketTls(tls: EndpointTls | undefined) {
  if (tls === undefined) return {};
  const { ca, certificate: cert, key, servername } = tls;
  const files = tlsOptionsLikeEtcd({ ca, cert, key });
  if (servername === undefined) return files;
  return {
    ...files,
    // RFC 6066 forbids an IP address as the TLS server name.
    ...(isIP(servername) === 0 && { servername }),
    checkServerIdentity: (_: string, peer: PeerCertificate) =>
      loadTls().checkServerIdentity(servername, peer),
  };
}

/** The address to dial for an endpoint. */
export interface DialTarget {
  readonly url: string;
  /** Undefined if the URL already contains the name. */
  readonly servername?: string;
}

export function dialTargetOf(url: string, { dialled }: ConnectionOptions): DialTarget {
  const dialUrl = dialled?.get(url);
  return dialUrl === undefined ? { url } : { url: dialUrl, servername: hostOf(url) };
}

/** A restarted member is reached again within half a second, however long it was down. */
const channelOptions = {
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 500,
  'grpc.enable_http_proxy': 0,
  'grpc.enable_channelz': 0,
};

/**
 * gRPC never abandons a pending TCP connect, while the kernel retries it less and less often, down
 * to once a minute. So an endpoint that is unresponsive for this long is dialled again, and is
 * reached within seconds after a partition heals.
 */
const redialAfterMs = 4_000;

/**
 * gRPC reconnects silently, so another etcd may have taken over the address while a command waited
 * for confirmation. A response identifies the cluster only for this long.
 */
const identifiesForMs = 500;

/** An RPC, given etcd3's client and the call options to pass on. */
export type Rpc<T> = (client: Etcd3, options: GrpcCallOptions) => Promise<T>;

/**
 * The connection to one endpoint. Every call has a deadline and fails with an `EtcdError`. A call
 * is retried only if it was never sent, was denied for lack of a login, or by `repeatIfBusy`.
 */
export class Connection {
  readonly #url: string;
  readonly #options: ConnectionOptions;
  readonly #closing = new AbortController();
  #client: Etcd3 | undefined;
  #session: LoginSession | undefined;
  #dials = 0;
  #tlsInUse: EndpointTls | undefined;
  /** The time of the last answer from etcd, or of the last dial when that was later. */
  #lastResponseAtMs = 0;
  #lastConnectError: EtcdError | null = null;
  #lastResponder: DataOwner | null = null;

  constructor(url: string, options: ConnectionOptions) {
    this.#url = url;
    this.#options = options;
  }

  /** Makes a call that a member answers from its own state. */
  local<T>(rpc: Rpc<T>, options: CallOptions = {}): Promise<T> {
    return this.#checkedCall(this.#overGrpc(rpc), options, false);
  }

  /**
   * Makes a call that needs a quorum. It fails with `no-leader` at once instead of waiting for a
   * leader.
   */
  quorum<T>(rpc: Rpc<T>, options: CallOptions = {}): Promise<T> {
    return this.quorumOver(this.#overGrpc(rpc), options);
  }

  /** Like `quorum`, with the same checks and login, for a call that bypasses the gRPC client. */
  quorumOver<T>(transport: Transport<T>, options: CallOptions = {}): Promise<T> {
    return this.#checkedCall(transport, options, true);
  }

  /**
   * Returns a token for a stream on a separate connection, or null if none is needed. The token is
   * checked first, because a stream is not repeated and may have no deadline.
   */
  async streamToken({ signal }: CallOptions): Promise<string | null> {
    const session = this.#loginSession();
    if (session === null) return null;
    const bounds = { ...(signal && { signal }), timeoutMs: loginTimeoutMs };
    const request = { key: Buffer.from('/_e2d/probe'), keys_only: true, serializable: true };
    await this.local(({ kv }, call) => kv.range(request, call), bounds).catch((error) => {
      if (error.code !== 'permission' && error.code !== 'corrupt') throw error;
    });
    // The user of the client certificate may be allowed that read, but not the stream.
    await session.logIn(bounds).catch(() => undefined);
    return session.token;
  }

  /** Returns the IDs in the header of the last response. Null if that call failed or had none. */
  lastResponder(): DataOwner | null {
    return this.#lastResponder;
  }

  close(): void {
    this.#closing.abort();
    this.#client?.close();
  }

  #overGrpc<T>(rpc: Rpc<T>): Transport<T> {
    return (attempt) => this.#send(rpc, attempt);
  }

  #checkedCall<T>(
    transport: Transport<T>,
    options: CallOptions,
    requiresLeader: boolean,
  ): Promise<T> {
    const { clusterId = null, onlyReads } = this.#options;
    const { isPatient, timeoutMs = this.#options.timeoutMs ?? defaultTimeoutMs } = options;
    const call = (attempt = 1) => {
      const bounds = { ...options, timeoutMs: timeoutMs * (isPatient ? 2 ** (attempt - 1) : 1) };
      const send = () => this.#call(transport, bounds, requiresLeader);
      return clusterId === null ? send() : this.#requireCluster(clusterId, bounds).then(send);
    };
    return isPatient || onlyReads ? repeatIfBusy(call) : call();
  }

  async #requireCluster(expected: ClusterId, options: CallOptions): Promise<void> {
    const isRecent = performance.now() - this.#lastResponseAtMs < identifiesForMs;
    if (isRecent && this.#lastResponder?.clusterId === expected) return;
    // Neither call needs quorum. A learner answers only the second one.
    const response = await this.#call(
      this.#overGrpc(({ cluster }, call) => cluster.memberList({}, call)),
      options,
      false,
    ).catch((error: EtcdError) => {
      if (error.code !== 'learner-refuses' && !isEtcdAuthError(error)) throw error;
      const status = this.#overGrpc(({ maintenance }, call) => maintenance.status(call));
      return this.#call(status, options, false);
    });
    const found = responderOf(response)?.clusterId;
    if (found === undefined) throw proxyError(this.#url);
    if (found !== expected) throw wrongClusterError(this.#url, found, expected);
  }

  async #call<T>(
    transport: Transport<T>,
    options: CallOptions,
    requiresLeader: boolean,
  ): Promise<T> {
    const { signal, timeoutMs = this.#options.timeoutMs ?? defaultTimeoutMs } = options;
    const send = (token: string | null, remainingMs: number) =>
      transport({ ...options, timeoutMs: remainingMs, requiresLeader, token });
    // A stranger's refusal says nothing about this node's credentials, so it is not reported.
    if (options.isAnonymous) return send(null, timeoutMs);
    try {
      const session = this.#loginSession();
      return await (session === null
        ? send(this.#options.token?.() ?? null, timeoutMs)
        : session.call(send, { signal, timeoutMs }));
    } catch (error) {
      if (error instanceof EtcdError && error.code !== 'aborted') this.#options.onError?.(error);
      throw error;
    }
  }

  #loginSession(): LoginSession | null {
    const { login } = this.#options;
    if (login === undefined) return null;
    const authenticate = async (password: string) => {
      const response = await this.#send(
        ({ auth }, call) => auth.authenticate({ name: login.user, password }, call),
        { timeoutMs: loginTimeoutMs, requiresLeader: true, token: null },
      );
      return response.token;
    };
    const options = { ...this.#options, url: this.#url, closed: this.#closing.signal };
    this.#session ??= new LoginSession({ ...options, login, authenticate });
    return this.#session;
  }

  async #send<T>(rpc: Rpc<T>, options: Attempt): Promise<T> {
    const { signal, timeoutMs, requiresLeader, token } = options;
    const signals = [this.#closing.signal, ...(signal === undefined ? [] : [signal])];
    const aborted = () => signals.some((abortSignal) => abortSignal.aborted);
    const vendor = await loadEtcd3();
    if (aborted()) throw this.#abortedError();
    const client = this.#currentClient() ?? this.#dial(vendor);
    const deadline = Date.now() + timeoutMs;
    try {
      const interceptors = [callInterceptor(vendor, signals, { leader: requiresLeader, token })];
      const response = await rpc(client, { deadline, interceptors });
      this.#lastResponseAtMs = performance.now();
      this.#lastResponder = responderOf(response);
      this.#lastConnectError = null;
      return response;
    } catch (thrown) {
      this.#lastResponder = null;
      const error = withKnownCause(toEtcdError(thrown), this.#lastConnectError);
      if (wasNeverSent(error)) this.#lastConnectError = error;
      if (error.code === 'deadline') this.#redialIfUnresponsive(client);
      if (aborted()) throw this.#abortedError();
      // When a call is abandoned, etcd3 closes the channels of all other calls. Those sent nothing.
      const remainingMs = deadline - Date.now();
      if (neverSent.test(error.message) && remainingMs > 0) {
        return this.#send(rpc, { ...options, timeoutMs: remainingMs });
      }
      throw errorAtEndpoint(this.#url, error);
    }
  }

  /**
   * Returns the client, or closes it if the certificates have changed, because gRPC always
   * reconnects with its original certificates.
   */
  #currentClient(): Etcd3 | undefined {
    if (this.#client === undefined || currentEndpointTls(this.#options) === this.#tlsInUse)
      return this.#client;
    this.#client.close();
    this.#client = undefined;
    return undefined;
  }

  #dial(vendor: Etcd3Vendor): Etcd3 {
    const { createChannel, watchConnection, createClient, noRetries } = vendor;
    const onLost = () => this.#session?.noteDisconnect();
    const watchedChannel: typeof createChannel = (...args) =>
      watchConnection(createChannel(...args), onLost);
    this.#tlsInUse = currentEndpointTls(this.#options);
    this.#dials += 1;
    this.#lastResponseAtMs = performance.now();
    // gRPC shares sockets between channels with equal options. The dial number forces a new socket.
    const { url, servername } = dialTargetOf(this.#url, this.#options);
    const grpcOptions = {
      ...channelOptions,
      channelFactoryOverride: this.#options.login ? watchedChannel : createChannel,
      ...(servername === undefined ? {} : { 'grpc.ssl_target_name_override': servername }),
      'grpc.primary_user_agent': `e2d/${this.#dials}`,
    };
    this.#client = createClient({
      hosts: url,
      ...credentialsOf(this.#tlsInUse),
      grpcOptions,
      faultHandling: { host: () => noRetries, global: noRetries },
    });
    return this.#client;
  }

  #redialIfUnresponsive(client: Etcd3): void {
    if (client !== this.#client || performance.now() - this.#lastResponseAtMs < redialAfterMs)
      return;
    this.#client = undefined;
    client.close();
  }

  #abortedError(): EtcdError {
    return new EtcdError('aborted', `The request to ${this.#url} was cancelled.`);
  }
}

/** Returns the error for an address at which another cluster's etcd answers. */
export function wrongClusterError(url: string, found: string, expected: ClusterId): EtcdError {
  const message = `${url} is served by cluster ${found}, not ${expected} (S22).`;
  return new EtcdError('wrong-member', message);
}

/** etcd's gRPC proxy lists itself as the only member, in a response without a header. */
export function proxyError(url: string): EtcdError {
  return new EtcdError(
    'wrong-member',
    `${url} is a proxy, such as etcd's gRPC proxy, which hides the cluster's members. Use the ` +
      "members' own client URLs.",
  );
}

function responderOf(response: unknown): DataOwner | null {
  const { header }: { header?: IResponseHeader | null } = Object(response);
  if (!header) return null;
  return { memberId: idFromWire(header.member_id), clusterId: idFromWire(header.cluster_id) };
}

function credentialsOf(tls: EndpointTls | undefined) {
  if (tls === undefined) return {};
  const { ca, certificate, key } = tls;
  return {
    credentials: {
      rootCertificate: ca ?? Buffer.from(loadTls().rootCertificates.join('\n')),
      ...(key === undefined ? {} : { privateKey: key }),
      ...(certificate === undefined ? {} : { certChain: certificate }),
    },
  };
}

/** The error text of gRPC for a call on a channel that was closed in the meantime. */
const neverSent = /channel closed before call started/i;

/**
 * Cancels the call when a signal fires. With `leader` set, etcd fails it at once if there is no
 * leader.
 */
function callInterceptor(
  vendor: Etcd3Vendor,
  signals: readonly AbortSignal[],
  { leader: requiresLeader, token }: { readonly leader: boolean; readonly token: string | null },
): Interceptor {
  return (options, nextCall) => {
    const call = nextCall(options);
    const onAbort = () => call.cancelWithStatus(1, 'aborted');
    return new vendor.InterceptingCall(call, {
      start(metadata, _listener, next) {
        if (requiresLeader) metadata.set('hasleader', 'true');
        if (token !== null) metadata.set('token', token);
        const subscriptions = signals.map((abortSignal) => subscribe(abortSignal, onAbort));
        next(metadata, {
          onReceiveStatus(status, pass) {
            for (const unsubscribe of subscriptions) unsubscribe();
            // etcd3 would recognize this text, and resend the same token until the deadline.
            const details = status.details.replace(/^etcdserver: (?=invalid auth token)/, '');
            pass({ ...status, details });
          },
        });
      },
    });
  };
}
