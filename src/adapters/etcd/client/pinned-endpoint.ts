import { textOf } from '../../../base/errors/e2d-error.ts';
import { Connection, type ConnectionOptions, currentEndpointTls } from './connection.ts';
import { createEtcdEndpoint } from './create-endpoint.ts';
import { alarmFromWire, idFromWire, revisionFromWire } from './decode.ts';
import type { CallOptions, EtcdEndpoint, StatusResponse } from './endpoint.ts';
import { EtcdError, ignoreAuthError, isEtcdAuthError, toEtcdError } from './etcd-error.ts';
import { dialHttp2 } from './grpc-over-http2.ts';
import { loadEtcd3 } from './load-etcd3.ts';
import type { Responses } from './messages.ts';
import { plainReason } from './plain-reason.ts';
import { readOnlyEndpoint } from './read-only-endpoint.ts';
import { SharedSession } from './shared-session.ts';
import { openSnapshot } from './snapshot-stream.ts';
import { type Symptom, SymptomError } from './symptoms.ts';
import { unaryCall } from './unary-call.ts';
import { watchKeys } from './watch-stream.ts';

const defaultTimeoutMs = 5_000;

/**
 * A read-only endpoint whose revisions, snapshots and watches all come from one TCP
 * connection, and therefore from one etcd process. It never reconnects (S26).
 */
export interface PinnedEndpoint extends EtcdEndpoint {
  /** Aborts, with an `EtcdError`, when the connection ends. */
  readonly lost: AbortSignal;
  /** Does a `linearizableRead`, and returns the error that it ignores if etcd denies the read. */
  checkAccess(call?: CallOptions): Promise<EtcdError | null>;
}

export function createPinnedEndpoint(url: string, given: ConnectionOptions): PinnedEndpoint {
  const { tls: _, ...withoutTls } = given;
  const options = url.startsWith('https:') ? given : withoutTls;
  const connection = new PinnedConnection(url, options);
  // Member lists, lease TTLs and users say nothing about the history of the keys.
  const other = readOnlyEndpoint(createEtcdEndpoint(url, options));
  const checkAccess = async (call?: CallOptions) => {
    const { encodeMessage } = await loadEtcd3();
    const request = { key: Buffer.from('/_e2d/probe'), keysOnly: true };
    return connection.call('KV/Range', encodeMessage('RangeRequest', request), call).then(
      () => null,
      (error: unknown) => {
        ignoreAuthError(error);
        return toEtcdError(error);
      },
    );
  };
  return {
    ...other,
    checkAccess,
    lost: connection.lost,
    async status(call) {
      const { decodeMessage } = await loadEtcd3();
      const bytes = await connection.call('Maintenance/Status', Buffer.alloc(0), call);
      return statusOf(decodeMessage('StatusResponse', bytes));
    },
    async linearizableRead(call) {
      await checkAccess(call);
    },
    snapshot: async (call) => openSnapshot(url, { ...call, ...(await connection.access(call)) }),
    async watch(range) {
      const { dial, token } = await connection.access(range);
      return watchKeys(url, { ...range, dial, token: async () => token });
    },
    close() {
      connection.close();
      other.close();
    },
  };
}

class PinnedConnection {
  readonly #url: string;
  readonly #session: ReturnType<typeof dialHttp2>;
  readonly #logins: Connection;
  readonly #lost = new AbortController();
  #token: string | null = null;

  constructor(url: string, options: ConnectionOptions) {
    this.#url = url;
    this.#logins = new Connection(url, options);
    this.#session = dialHttp2(url, currentEndpointTls(options));
    this.#session.on('error', (error) => this.close(plainReason(textOf(error))));
    const onDrop: Symptom[] = url.startsWith('http:') ? ['plain-http-dropped'] : [];
    this.#session.on('close', () => this.close('etcd closed the connection', onDrop));
    // etcd announces a graceful stop, and then waits for open watches.
    this.#session.on('goaway', () => this.close('etcd is stopping'));
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Returns what a call with its own stream handling needs in order to use this connection. */
  async access(call: CallOptions) {
    this.lost.throwIfAborted();
    this.#token = await this.#logins.streamToken(call);
    this.lost.throwIfAborted();
    return { token: this.#token, dial: () => new SharedSession(this.#session) };
  }

  /** Makes a unary call, and repeats it if a login gives a new token. */
  async call(method: string, message: Buffer, options: CallOptions = {}): Promise<Buffer> {
    const token = this.#token;
    return this.#send(method, message, options).catch(async (error: EtcdError) => {
      if (!isEtcdAuthError(error) || (await this.access(options)).token === token) throw error;
      return this.#send(method, message, options);
    });
  }

  close(reason = 'the connection was closed', symptoms: readonly Symptom[] = []): void {
    this.#lost.abort(new SymptomError('unavailable', `${this.#url}: ${reason.trim()}.`, symptoms));
    this.#session.destroy();
    this.#logins.close();
  }

  async #send(method: string, message: Buffer, options: CallOptions): Promise<Buffer> {
    const { signal, timeoutMs = defaultTimeoutMs } = options;
    const call = { method, message, signal, timeoutMs, token: this.#token };
    return unaryCall(this.#url, this.#session, call).catch((error: EtcdError) => {
      if (['unavailable', 'aborted', 'deadline'].includes(error.code)) this.lost.throwIfAborted();
      throw error;
    });
  }
}

function statusOf(status: Responses['StatusResponse']): StatusResponse {
  const { header, leader } = status;
  if (header === null) throw new EtcdError('unexpected-answer', 'etcd sent an empty status.');
  const leaderId = idFromWire(leader.toString());
  return {
    memberId: idFromWire(header.memberId.toString()),
    clusterId: idFromWire(header.clusterId.toString()),
    leaderId: leaderId === '0' ? null : leaderId,
    raftTerm: status.raftTerm.toNumber(),
    raftIndex: status.raftIndex.toNumber(),
    raftAppliedIndex: status.raftAppliedIndex.toNumber(),
    revision: revisionFromWire(header.revision.toString()),
    dbSizeBytes: status.dbSize.toNumber(),
    version: status.version,
    learner: status.isLearner,
    alarms: status.errors.flatMap(alarmFromWire),
  };
}
