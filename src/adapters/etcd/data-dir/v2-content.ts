import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as yieldToEvents } from 'node:timers/promises';
import { z } from 'zod';
import type { V2Content } from '../../../../machines/preflight/v2-data.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import {
  bytesIn,
  indexIn,
  readFields,
  readWritten,
  recordsIn,
  recordTypes,
  walNamesIn,
} from './wal-records.ts';

/**
 * Finds the v2 data on which etcd 3.6 exits at startup. It only reads, so etcd can keep running.
 * `etcdutl check v2store` is no substitute: it needs a stopped etcd, exists only since 3.5.18, and
 * ignores the WAL before 3.5.32 (https://github.com/etcd-io/etcd/issues/21849).
 */
export async function readV2Content(dataDir: string, signal: AbortSignal): Promise<V2Content> {
  const { index, hasKeys } = await newestSnapshot(join(dataDir, 'member', 'snap'));
  const walDir = join(dataDir, 'member', 'wal');
  const names = await walNamesIn(walDir);
  // A file that ends before the snapshot is never replayed.
  const first = names.findLastIndex((name) => indexIn(name) <= index);
  for (const name of names.slice(Math.max(first, 0))) {
    const request = await firstV2Request(await readWritten(join(walDir, name)), index, signal);
    if (request !== null) return { hasKeys, request };
  }
  return { hasKeys, request: null };
}

function directoryOf<Child extends z.ZodType>(child: Child) {
  return z.object({ Children: z.record(z.string(), child).nullable() });
}

const storeSchema = z.object({ Root: directoryOf(directoryOf(directoryOf(z.unknown()))) });

/** Reads the v2 store from the newest complete Raft snapshot. etcd may be writing a newer one. */
async function newestSnapshot(directory: string): Promise<{ index: number; hasKeys: boolean }> {
  const names = (await readdir(directory)).filter((name) => /^\w{16}-\w{16}\.snap$/.test(name));
  for (const name of names.toSorted().toReversed()) {
    const raftSnapshot = bytesIn(await readFile(join(directory, name)), 2);
    const store = storeSchema.safeParse(jsonOrNull(bytesIn(raftSnapshot, 1).toString()));
    if (store.success) return { index: indexIn(name), hasKeys: hasUserData(store.data) };
  }
  return { index: 0, hasKeys: false };
}

/** `/0` holds the membership. `/2` holds v2 auth, whose empty directories are harmless. */
function hasUserData({ Root }: z.infer<typeof storeSchema>): boolean {
  return Object.entries(Root.Children ?? {}).some(([name, { Children }]) => {
    const children = Object.values(Children ?? {});
    if (name !== '2') return name !== '0' && children.length > 0;
    return children.some((child) => Object.keys(child.Children ?? {}).length > 0);
  });
}

/** Parsing a whole WAL file at once would stall gossip and probes. */
const recordsPerSlice = 2_000;

async function firstV2Request(
  wal: Buffer,
  afterIndex: number,
  signal: AbortSignal,
): Promise<string | null> {
  let count = 0;
  for (const record of recordsIn(wal)) {
    count += 1;
    if (record.type === recordTypes.entry) {
      // An entry is {Type = 1, Index = 3, Data = 4}, and type 0 is a client request.
      const entry = readFields(record.data);
      const isReplayed = Number(entry.get(1) ?? 0) === 0 && Number(entry.get(3)) > afterIndex;
      const method = isReplayed ? rejectedMethodOf(bytesIn(record.data, 4)) : null;
      if (method !== null) return method;
    }
    if (count % recordsPerSlice === 0) await yieldToEvents(undefined, { signal });
  }
  return null;
}

/** etcd 3.5 itself writes these two paths with v2 requests, and 3.6 accepts them. */
const internalPath = /^\/0\/(?:version|members\/[0-9a-f]+\/attributes)$/;

/** A v2 request is {Method = 2, Path = 3}. It is stored bare, or in field 2 of a v3 request. */
function rejectedMethodOf(data: Buffer): string | null {
  const second = bytesIn(data, 2);
  if (second.length === 0) return null;
  const request = /^[A-Z]+$/.test(second.toString('latin1')) ? data : second;
  const method = bytesIn(request, 2).toString();
  return method === 'PUT' && internalPath.test(bytesIn(request, 3).toString()) ? null : method;
}
