import type { IncomingHttpHeaders } from 'node:http2';
import { type EtcdError, toEtcdError } from './etcd-error.ts';

/** The names of the gRPC statuses, in the order of their numbers. */
const names = [
  'OK',
  'CANCELLED',
  'UNKNOWN',
  'INVALID_ARGUMENT',
  'DEADLINE_EXCEEDED',
  'NOT_FOUND',
  'ALREADY_EXISTS',
  'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED',
  'FAILED_PRECONDITION',
  'ABORTED',
  'OUT_OF_RANGE',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
  'UNAUTHENTICATED',
];

/**
 * Reads a call's error from its trailers, or from the headers of a trailers-only response. Null if
 * the call succeeded, and undefined if there is no status.
 */
export function errorOfGrpcStatus(headers: IncomingHttpHeaders): EtcdError | null | undefined {
  const status = headers['grpc-status'];
  if (status === undefined) return undefined;
  if (status === '0') return null;
  const message = headers['grpc-message'];
  const details = typeof message === 'string' ? percentDecoded(message) : 'no reason was given';
  const name = names[Number(status)] ?? 'UNKNOWN';
  return toEtcdError(new Error(`${status} ${name}: ${details}`));
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
