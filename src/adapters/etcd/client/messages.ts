import protobuf from 'protobufjs';
import { EtcdError } from './etcd-error.ts';

/**
 * The fields of etcd's API that e2d uses in the calls that it makes without etcd3. Absent bytes
 * need a default, or protobufjs returns an array instead of a Buffer.
 */
const { root } = protobuf.parse(`
  syntax = "proto3";
  message Header { int64 revision = 3; }
  message MemberHeader { uint64 clusterId = 1; uint64 memberId = 2; int64 revision = 3; }
  message StatusResponse {
    MemberHeader header = 1; string version = 2; int64 dbSize = 3; uint64 leader = 4;
    uint64 raftIndex = 5; uint64 raftTerm = 6; uint64 raftAppliedIndex = 7; bool isLearner = 10;
    repeated string errors = 8;
  }
  message RangeRequest { bytes key = 1; bool keysOnly = 8; }
  message HashKVRequest { int64 revision = 1; }
  message HashKVResponse { uint32 hash = 2; int64 compactRevision = 3; }
  message LeaseTimeToLiveRequest { int64 id = 1; }
  message LeaseTimeToLiveResponse { int64 ttl = 3; int64 grantedTtl = 4; }
  message TxnResponse { Header header = 1; bool succeeded = 2; repeated ResponseOp responses = 3; }
  message ResponseOp { DeleteRangeResponse deleteRange = 3; TxnResponse transaction = 4; }
  message DeleteRangeResponse { int64 deleted = 2; }
  message WatchRequest { WatchCreateRequest create = 1; }
  message WatchCreateRequest {
    bytes key = 1; bytes rangeEnd = 2; int64 startRevision = 3; bool progressNotify = 4;
    bool fragment = 8;
  }
  message WatchResponse {
    Header header = 1; bool canceled = 4; int64 compactRevision = 5;
    bytes cancelReason = 6 [default = ""]; bool fragment = 7; repeated Event events = 11;
  }
  message Event { int32 type = 1; KeyValue pair = 2; }
  message KeyValue {
    bytes key = 1 [default = ""]; int64 createRevision = 2; int64 modRevision = 3;
    int64 version = 4; bytes value = 5 [default = ""]; int64 lease = 6;
  }
`);

/** A revision or a count fits a number. A lease id does not, so it must be read as a string. */
interface Int64 {
  toNumber(): number;
  toString(): string;
}

type Header = { readonly revision: Int64 } | null;

interface Requests {
  RangeRequest: { key: Buffer; keysOnly: boolean };
  HashKVRequest: { revision: number };
  LeaseTimeToLiveRequest: { id: string };
  WatchRequest: {
    create: Record<'key' | 'rangeEnd', Buffer> &
      Record<'progressNotify' | 'fragment', boolean> & { startRevision: number };
  };
}

export interface Responses {
  StatusResponse: Record<
    'dbSize' | 'leader' | 'raftIndex' | 'raftTerm' | 'raftAppliedIndex',
    Int64
  > & {
    header: Record<'clusterId' | 'memberId' | 'revision', Int64> | null;
    version: string;
    isLearner: boolean;
    errors: string[];
  };
  HashKVResponse: { hash: number; compactRevision: Int64 };
  LeaseTimeToLiveResponse: Record<'ttl' | 'grantedTtl', Int64>;
  TxnResponse: {
    header: Header;
    succeeded: boolean;
    responses: {
      deleteRange: { deleted: Int64 } | null;
      transaction: Responses['TxnResponse'] | null;
    }[];
  };
  WatchResponse: {
    header: Header;
    canceled: boolean;
    compactRevision: Int64;
    cancelReason: Buffer;
    fragment: boolean;
    events: { type: number; pair: Responses['KeyValue'] | null }[];
  };
  KeyValue: Record<'key' | 'value', Buffer> &
    Record<'createRevision' | 'modRevision' | 'version' | 'lease', Int64>;
}

const types = new Map<string, protobuf.Type>();

/** Looking a type up takes longer than decoding a small message. */
function typeOf(name: string): protobuf.Type {
  const type = types.get(name) ?? root.lookupType(name);
  types.set(name, type);
  return type;
}

export function encodeMessage<Name extends keyof Requests>(name: Name, fields: Requests[Name]) {
  return Buffer.from(typeOf(name).encode(fields).finish());
}

/** Bytes in the result are not copied. Throws `unexpected-answer` for a malformed message. */
export function decodeMessage<Name extends keyof Responses>(
  name: Name,
  bytes: Buffer,
  errorMessage = 'etcd sent a malformed message.',
): Responses[Name] {
  try {
    // With a length, the decoder also rejects a number that runs past the end.
    return typeOf(name).decode(bytes, bytes.length) as unknown as Responses[Name];
  } catch (cause) {
    throw new EtcdError('unexpected-answer', errorMessage, cause);
  }
}
