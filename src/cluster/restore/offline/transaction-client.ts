import type { ClientHttp2Session } from 'node:http2';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import {
  dialHttp2,
  grpcRequest,
  grpcResponse,
} from '../../../adapters/etcd/client/grpc-over-http2.ts';
import { decodeMessage, type Responses } from '../../../adapters/etcd/client/messages.ts';
import { stallMs } from './replay.ts';

export interface TransactionResult {
  /** etcd's revision after the transaction. */
  readonly revision: number;
  readonly succeeded: boolean;
  /** The number of deleted keys, including those of nested transactions. */
  readonly deleted: number;
}

/** Sends encoded transactions to a scratch etcd. The usual client limits a response to 4 MB. */
export class TransactionClient {
  readonly #session: ClientHttp2Session;
  readonly #token: string;

  constructor(url: string, token: string) {
    this.#session = dialHttp2(url, undefined);
    this.#token = token;
    // A broken connection also fails the current or the next request.
    this.#session.on('error', () => undefined);
  }

  /** Rejects with an `EtcdError`. */
  async send(message: Buffer): Promise<TransactionResult> {
    const connectionLostError = (cause?: unknown) =>
      new EtcdError('unavailable', 'The connection to the scratch etcd was lost.', cause);
    if (this.#session.closed || this.#session.destroyed) throw connectionLostError();
    const request = grpcRequest(this.#session, 'KV/Txn', { message, token: this.#token });
    request.setTimeout(stallMs, () => request.destroy(new Error('etcd did not respond')));
    const bytes = await grpcResponse(request).catch((error) => {
      throw error instanceof EtcdError ? error : connectionLostError(error);
    });
    const response = decodeMessage('TxnResponse', bytes);
    const revision = response.header?.revision.toNumber() ?? 0;
    return { revision, succeeded: response.succeeded, deleted: deletedBy(response) };
  }

  close(): void {
    this.#session.destroy();
  }
}

function deletedBy({ responses }: Responses['TxnResponse']): number {
  let count = 0;
  for (const { deleteRange, transaction } of responses) {
    count += transaction === null ? (deleteRange?.deleted.toNumber() ?? 0) : deletedBy(transaction);
  }
  return count;
}
