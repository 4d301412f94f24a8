import { gunzipSync } from 'node:zlib';
import {
  DATA_FILE,
  isRestoreTestFile,
  RECORD_FILE,
} from '../../../cluster/backup/listing/layout.ts';
import {
  restoreTestSchema,
  snapshotRecordSchema,
  toStoredRestoreTest,
} from '../../../cluster/backup/listing/snapshot-record.ts';
import { keyspaceIn } from '../etcd/keyspace.ts';
import { encodeSegment } from './segment-bytes.ts';
import { type StoredBody, segmentBytes } from './stored-snapshot.ts';

/** Decodes what e2d uploads, so that faults and checkers can work with its content. */
export function decodeObject(key: string, bytes: Buffer): StoredBody {
  const name = key.slice(key.indexOf('/') + 1);
  if (name === DATA_FILE) {
    const keyspace = keyspaceIn(gunzipSync(bytes));
    return { kind: 'data', keyspace, sizeBytes: bytes.length, damage: null };
  }
  const text = bytes.toString();
  if (name === RECORD_FILE)
    return { kind: 'record', record: snapshotRecordSchema.parse(JSON.parse(text)) };
  if (isRestoreTestFile(name))
    return { kind: 'proof', proof: restoreTestSchema.parse(JSON.parse(text)) };
  return { kind: 'text', text };
}

/** Encodes an object for download. A simulated restore reads snapshots in decoded form. */
export function encodeObject(body: StoredBody, key: string): Buffer {
  if (body.kind === 'segment') return encodeSegment(body, key);
  if (body.kind === 'text') return Buffer.from(body.text);
  if (body.kind === 'record') return Buffer.from(JSON.stringify(body.record));
  if (body.kind === 'proof') return Buffer.from(JSON.stringify(toStoredRestoreTest(body.proof)));
  throw new Error(`The bytes of a ${body.kind} object are not simulated.`);
}

/** e2d only compares the size of snapshot data, so all other objects have a nominal size. */
export function listedBytesOf(body: StoredBody): number {
  return body.kind === 'data' ? body.sizeBytes : segmentBytes;
}
