import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { DataOwner } from '../../../../machines/disk-facts.ts';
import { readFields, recordsIn, recordTypes, walNamesIn } from './wal-records.ts';

/** The metadata is the second record of each WAL file, about 40 bytes from the start. */
const headBytes = 512;

/** Reads the member and cluster ids from a WAL. Rejects if it has none. */
export async function readOwner(directory: string): Promise<DataOwner> {
  return ownerIn(await readHead(directory));
}

async function readHead(directory: string): Promise<Buffer> {
  const [first] = await walNamesIn(directory);
  if (first === undefined) throw new Error('it has no WAL files');
  const file = await open(join(directory, first), 'r');
  try {
    const head = Buffer.alloc(headBytes);
    const { bytesRead } = await file.read(head, 0, headBytes, 0);
    return head.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}

export function ownerIn(head: Buffer): DataOwner {
  for (const record of recordsIn(head)) {
    if (record.type === recordTypes.metadata) return idsOf(record.data);
  }
  throw new Error('its WAL has no metadata record');
}

/** Metadata {NodeID = 1, ClusterID = 2}. */
function idsOf(metadata: Buffer): DataOwner {
  const fields = readFields(metadata);
  const [node, cluster] = [fields.get(1), fields.get(2)];
  if (typeof node !== 'bigint' || typeof cluster !== 'bigint') {
    throw new Error('its WAL has no member ID or cluster ID');
  }
  return { memberId: node.toString(16), clusterId: cluster.toString(16) };
}
