import type { ICompare, IRequestOp, IResponseOp, ITxnRequest } from 'etcd3';
import { prefixRange } from '../users/key-range.ts';
import { keyValueFromWire } from './decode.ts';
import type { Condition, KeyValue, Operation, Transaction } from './endpoint.ts';

export function transactionToWire({ conditions, success, failure }: Transaction): ITxnRequest {
  return {
    compare: conditions.map(conditionToWire),
    success: success.map(operationToWire),
    failure: (failure ?? []).map(operationToWire),
  };
}

/** Returns the keys that each operation of a transaction found; empty for writes. */
export function foundFromWire(responses: readonly IResponseOp[]): readonly (readonly KeyValue[])[] {
  return responses.map(({ response_range: range }) => range?.kvs.map(keyValueFromWire) ?? []);
}

function conditionToWire(condition: Condition): ICompare {
  const key = Buffer.from(condition.key);
  if ('leaseId' in condition) {
    return { key, target: 'Lease', result: 'Equal', lease: condition.leaseId };
  }
  return 'createRevision' in condition
    ? { key, target: 'Create', result: 'Equal', create_revision: condition.createRevision }
    : { key, target: 'Mod', result: 'Equal', mod_revision: condition.modRevision };
}

function operationToWire(operation: Operation): IRequestOp {
  const key = Buffer.from(operation.key);
  switch (operation.kind) {
    case 'get':
      if (!operation.prefix) return { request_range: { key } };
      return { request_range: { key, range_end: prefixRange(operation.key).end } };
    case 'put': {
      const put = { key, value: Buffer.from(operation.value) };
      const { leaseId } = operation;
      return { request_put: leaseId === undefined ? put : { ...put, lease: leaseId } };
    }
    case 'delete': {
      const { end } = operation;
      return {
        request_delete_range: end === undefined ? { key } : { key, range_end: Buffer.from(end) },
      };
    }
  }
}
