import type { ClientHttp2Session, IncomingHttpHeaders } from 'node:http2';
import { EtcdFault } from '../../../etcd/client/etcd-fault.ts';
import { dialHttp2, grpcRequest } from '../../../etcd/client/grpc-over-http2.ts';
import { faultOfGrpcStatus } from '../../../etcd/client/grpc-status.ts';
import { MessageReader } from '../../../etcd/client/message-reader.ts';
import { stallMs } from './replay.ts';

export interface TransactionResult {
  /** etcd's revision after the transaction. */
  readonly revision: number;
  readonly succeeded: boolean;
  /** The number of deleted keys, including those of nested transactions. */
  readonly deleted: number;
}

const prefixBytes = 5;
/** The fields of `TxnResponse` and `ResponseOp`. */
const responseFields = { header: 1, succeeded: 2, responses: 3 };
const operationFields = { deleteRange: 3, transaction: 4 };
const headerRevision = 3;
const deletedCount = 2;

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

  /** Rejects with an `EtcdFault`. */
  async send(message: Buffer): Promise<TransactionResult> {
    const lost = (cause?: unknown) =>
      new EtcdFault('unavailable', 'The connection to the scratch etcd was lost.', cause);
    if (this.#session.closed || this.#session.destroyed) throw lost();
    const response = await new Promise<Buffer>((resolve, reject) => {
      const request = grpcRequest(this.#session, 'KV/Txn', { message, token: this.#token });
      const chunks: Buffer[] = [];
      let fault: EtcdFault | null | undefined;
      const noteStatus = (headers: IncomingHttpHeaders) => {
        fault = faultOfGrpcStatus(headers);
      };
      request.setTimeout(stallMs, () => request.destroy(new Error('etcd did not respond')));
      request.once('response', noteStatus).once('trailers', noteStatus);
      request.on('data', (chunk: Buffer) => chunks.push(chunk));
      request.on('error', (problem) => reject(fault ?? lost(problem)));
      request.once('close', () => {
        if (fault === null) resolve(Buffer.concat(chunks));
        else reject(fault ?? lost());
      });
    });
    return decodeResult(new MessageReader(response, prefixBytes));
  }

  close(): void {
    this.#session.destroy();
  }
}

function decodeResult(reader: MessageReader): TransactionResult {
  let [revision, succeeded, deleted] = [0, false, 0];
  while (reader.next()) {
    const { field } = reader;
    if (field === responseFields.header) revision = numberIn(reader.message(), headerRevision);
    else if (field === responseFields.succeeded) succeeded = reader.number() === 1;
    else if (field === responseFields.responses) deleted += deletedBy(reader.message());
    else reader.skip();
  }
  return { revision, succeeded, deleted };
}

/** A `ResponseOp` has exactly one field. */
function deletedBy(reader: MessageReader): number {
  if (!reader.next()) return 0;
  if (reader.field === operationFields.transaction) return decodeResult(reader.message()).deleted;
  if (reader.field === operationFields.deleteRange) return numberIn(reader.message(), deletedCount);
  return 0;
}

function numberIn(reader: MessageReader, field: number): number {
  while (reader.next()) {
    if (reader.field === field) return reader.number();
    reader.skip();
  }
  return 0;
}
