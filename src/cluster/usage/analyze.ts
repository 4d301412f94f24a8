import { stat } from 'node:fs/promises';
import { readBoltFile } from '../../adapters/etcd/data-dir/bolt-file.ts';
import { InvalidDatabase } from '../../adapters/etcd/data-dir/bolt-tree.ts';
import { hasAlarm, readDatabaseAlarms } from '../../adapters/etcd/data-dir/database-alarms.ts';
import { readDatabaseEnd, readDatabaseHistory } from '../../adapters/etcd/data-dir/database-end.ts';
import { type PageCounts, scanRecords } from '../../adapters/etcd/data-dir/database-records.ts';
import { hasTrailer, sectorBytes } from '../backup/formats/bolt.ts';
import { keyNamed, printableKey } from '../backup/key-history/key-names.ts';
import { advise, compactionTarget } from './advise.ts';
import { whileCheckingTrailer } from './check-trailer.ts';
import { Directories } from './directories.ts';
import { findCause } from './find-cause.ts';
import { KeyTable } from './key-table.ts';
import { findKubernetesRoot, groupObjects, totalsBy } from './kubernetes-groups.ts';
import { PackedSizes } from './packed-size.ts';
import { apartFrom, prefixTree, tellingParts } from './prefix-tree.ts';
import { largestFirst, Ranking } from './ranking.ts';
import { RecordSurvey } from './record-survey.ts';
import type { DatabaseUsage, GroupUsage, KeyUsage, Parts } from './report.ts';

const listedKeys = 100;
/** Reserves address space for the keys. Few databases have smaller records on average. */
const usualMinRecordBytes = 256;
const maxExpectedKeys = 4_000_000;

/** What a database file does not say about its cluster. */
export type ClusterFacts = Partial<
  Pick<DatabaseUsage, 'quotaBytes' | 'backedUpRevision' | 'largestMemberBytes'>
>;

export interface UsageRequest extends ClusterFacts {
  /** In latin1. */
  readonly prefix: string;
  /** True if only the live data is as it was in the cluster. */
  readonly isRebuilt: boolean;
  /** An unpacked database. Nothing may write to it meanwhile. */
  readonly path: string;
  /** True if its SHA-256 was checked when the file was written. */
  readonly isVerified: boolean;
  readonly signal: AbortSignal;
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void;
}

/** Reads a whole database, and says what fills it. Rejects with `InvalidDatabase`. */
export async function analyzeDatabase(request: UsageRequest): Promise<DatabaseUsage> {
  const { path, isVerified, signal } = request;
  const header = await readBoltFile(path);
  if (header.kind === 'damaged') throw new InvalidDatabase(header.problem);
  if (header.kind !== 'sound') throw new InvalidDatabase(`the file is ${header.kind}`);
  const { size: fileBytes } = await stat(path);
  if (fileBytes % sectorBytes !== 0 && !hasTrailer(fileBytes)) {
    throw new InvalidDatabase(`it is truncated (${fileBytes} bytes is not a valid database size)`);
  }
  const work = () => analyze(request, fileBytes);
  if (isVerified || !hasTrailer(fileBytes)) return work();
  return whileCheckingTrailer({ path, fileBytes }, signal, work);
}

async function analyze(request: UsageRequest, fileBytes: number): Promise<DatabaseUsage> {
  const { path, prefix, signal, isRebuilt, quotaBytes = null, backedUpRevision = null } = request;
  const survey = new RecordSurvey(fileBytes, backedUpRevision ?? Infinity);
  const table = new KeyTable(Math.min(maxExpectedKeys, Math.ceil(fileBytes / usualMinRecordBytes)));
  const onProgress = (doneBytes: number) => request.onProgress?.(doneBytes, fileBytes);
  const pages = await scanRecords(path, { signal, onProgress }, (record) => {
    table.add(record);
    survey.add(record);
  });
  const { revision } = await readDatabaseEnd(path);
  const { compactedRevision } = await readDatabaseHistory(path);
  const alarms = isRebuilt ? [] : await readDatabaseAlarms(path);
  const [isFull, hasCorruptAlarm] = [hasAlarm(alarms, 'NOSPACE'), hasAlarm(alarms, 'CORRUPT')];
  const kubernetesRoot = findKubernetesRoot(table, prefix);
  table.keys.release();
  const whole = describeKeys(table, '', kubernetesRoot);
  const { leases } = pages;
  const databaseBytes = pages.allPages * pages.pageSize;
  const largestMemberBytes = Math.max(databaseBytes, request.largestMemberBytes ?? 0);
  const sizes = new PackedSizes(table, pages);
  const live = sizes.compacted();
  const [now, defragmented] = isRebuilt ? [live, live] : [largestMemberBytes, sizes.defragmented()];
  const cause = findCause({ ...whole, table, survey, leases, bytes: { now, defragmented, live } });
  const compactTo = compactionTarget({ revision, compactedRevision, backedUpRevision });
  const advice = advise({
    ...{ isFull, hasCorruptAlarm, quotaBytes, cause, groups: whole.groups },
    compactTo,
    bytes: {
      now,
      defragmented,
      compacted: survey.recordsAfterBackup > 0 ? sizes.compacted(survey.recordsAfterBackup) : live,
    },
  });
  return {
    ...{ revision, compactedRevision, fileBytes, databaseBytes, quotaBytes, backedUpRevision },
    ...{ largestMemberBytes, isFull, hasCorruptAlarm, leases, cause, advice },
    parts: partsOf(table, pages, fileBytes),
    ...(prefix === '' ? whole : describeKeys(table, prefix, kubernetesRoot)),
  };
}

function describeKeys(table: KeyTable, prefix: string, kubernetesRoot: string | null) {
  const ids = table.withPrefix(prefix);
  const directories = new Directories(table, ids);
  const total = directories.totalsOf(directories.all);
  const tree = prefixTree(directories, { prefix, ids: directories.all });
  const objects =
    kubernetesRoot === null ? null : groupObjects(directories, { prefix, kubernetesRoot });
  const rest = objects === null ? tree : prefixTree(directories, { prefix, ids: objects.otherIds });
  const kindPrefixes = objects?.groups.map((group) => keyNamed(group.prefix)) ?? [];
  const prefixes = tellingParts(rest)
    .flatMap((part) => apartFrom(kindPrefixes, part))
    .map(({ children: _, isKey: _isKey, ...part }) => ({
      ...part,
      name: part.prefix,
      kind: null,
      namespace: null,
    }));
  return {
    prefix: printableKey(prefix),
    total,
    kubernetes: objects && {
      root: printableKey(kubernetesRoot ?? ''),
      kinds: totalsBy('kind', objects.groups),
      namespaces: totalsBy('namespace', objects.groups),
    },
    groups: largestFirst<GroupUsage>([...(objects?.groups ?? []), ...prefixes]),
    ...rankKeys(table, ids),
    tree,
  };
}

function partsOf(table: KeyTable, pages: PageCounts, fileBytes: number): Parts {
  let [liveBytes, oldBytes] = [0, 0];
  for (let id = 0; id < table.keys.size; id += 1) {
    liveBytes += table.liveBytesOf(id);
    oldBytes += table.storedBytesOf(id) - table.liveBytesOf(id);
  }
  const usedBytes =
    (pages.keyPages + pages.otherPages) * pages.pageSize + (fileBytes % sectorBytes);
  const overheadBytes = usedBytes - liveBytes - oldBytes;
  return { liveBytes, oldBytes, freeBytes: fileBytes - usedBytes, overheadBytes };
}

function rankKeys(table: KeyTable, ids: Uint32Array) {
  const [largest, rewritten] = [new Ranking(listedKeys), new Ranking(listedKeys)];
  ids.forEach((id) => {
    largest.add(id, table.liveBytesOf(id));
    // Stored revisions take space, so they decide. The version, which survives compaction, breaks
    // ties. A key that was written once scores 0.
    rewritten.add(id, table.revisionsOf(id) - 1 / Math.max(1, table.versionOf(id)));
  });
  const usageOf = (id: number): KeyUsage => {
    const { keys: _, ...totals } = table.totalsOf(id);
    return { key: printableKey(table.keys.textOf(id)), ...totals, version: table.versionOf(id) };
  };
  return {
    largestKeys: largest.ids().map(usageOf),
    mostRewrittenKeys: rewritten.ids().map(usageOf),
  };
}
