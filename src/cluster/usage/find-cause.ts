import { keyNamed, printableKey } from '../backup/key-history/key-names.ts';
import { minGainBytes } from './advise.ts';
import { groupOf } from './group-key.ts';
import type { KeyTable } from './key-table.ts';
import type { RecordSurvey } from './record-survey.ts';
import type { Cause, DatabaseUsage, PrefixUsage } from './report.ts';

const manyLeases = 1_000;
/** The space that one entry of the lease bucket takes, in pages that are half full. */
const bytesPerLease = 80;
const manyRewrites = 10;
/** The default of `helm upgrade --history-max`. Helm's library has no limit. */
const usualHelmVersions = 10;
const helmKey = /^(.*\/sh\.helm\.release\.v1\..*)\.v\d+$/;

/** These describe the whole database, whatever `--prefix` selects. */
export interface CauseFacts
  extends Pick<DatabaseUsage, 'leases' | 'kubernetes' | 'groups' | 'tree' | 'mostRewrittenKeys'> {
  readonly table: KeyTable;
  readonly survey: RecordSurvey;
  /** The size now, after a defragmentation, and without any history. */
  readonly bytes: Readonly<Record<'now' | 'defragmented' | 'live', number>>;
}

const unnamed = { name: null, likelyWriter: null };

/** Names what takes most of a database. The quota plays no part, because a file has none. */
export function findCause(facts: CauseFacts): Cause {
  const { bytes, leases, survey } = facts;
  if (bytes.now - bytes.live >= Math.max(minGainBytes, bytes.live)) return wasteCause(facts);
  const largest = largestPart(facts, 'liveBytes');
  const leasedBytes = survey.leasedBytes + leases * bytesPerLease;
  const hasLeasePerWrite = leases >= Math.max(manyLeases, survey.leasedRecords / 2);
  if (hasLeasePerWrite && leasedBytes >= largest.bytes / 2) {
    return { kind: 'leases', ...unnamed, bytes: Math.min(leasedBytes, bytes.live) };
  }
  const helmBytes = largest.name === 'secrets' ? longHelmHistoryBytes(facts) : 0;
  if (helmBytes > largest.bytes / 2) return { kind: 'helm-history', ...unnamed, bytes: helmBytes };
  return { kind: 'live-data', ...largest };
}

function wasteCause(facts: CauseFacts): Cause {
  const { bytes, survey, tree, mostRewrittenKeys } = facts;
  const [oldBytes, freeBytes] = [bytes.defragmented - bytes.live, bytes.now - bytes.defragmented];
  // Regular compactions have turned most of a busy key's revisions into free pages.
  const minBytes = Math.max(tree.oldBytes / 2, freeBytes / 10);
  const busy = mostRewrittenKeys.find(
    (key) => key.oldRevisions >= manyRewrites && key.oldBytes >= minBytes,
  );
  if (busy !== undefined) {
    const likelyWriter = survey.writerOf((key) => printableKey(key) === busy.key);
    return { kind: 'rewritten-key', name: busy.key, likelyWriter, bytes: oldBytes + freeBytes };
  }
  if (freeBytes > oldBytes) return { kind: 'free-pages', ...unnamed, bytes: freeBytes };
  return { kind: 'old-revisions', ...largestPart(facts, 'oldBytes') };
}

/** Returns the largest Kubernetes kind, or else the longest prefix that holds more than half. */
function largestPart(facts: CauseFacts, field: 'liveBytes' | 'oldBytes'): Omit<Cause, 'kind'> {
  const { kubernetes, groups, tree, survey } = facts;
  const parts = [...(kubernetes?.kinds ?? []), ...groups.filter(({ kind }) => kind === null)];
  const [largest] = parts.sort((first, second) => second[field] - first[field]);
  if (kubernetes !== null && largest !== undefined) {
    const grouping = { prefix: '', kubernetesRoot: keyNamed(kubernetes.root) };
    const likelyWriter = survey.writerOf((key) => groupOf(key, grouping)?.kind === largest.name);
    return { name: largest.name, bytes: largest[field], likelyWriter };
  }
  const open = (node: PrefixUsage): PrefixUsage => {
    const most = node.children.find((child) => child[field] > tree[field] / 2);
    return most === undefined ? node : open(most);
  };
  const node = open(tree);
  return { name: node.prefix || null, bytes: node[field], likelyWriter: null };
}

function longHelmHistoryBytes({ table, kubernetes }: CauseFacts): number {
  const releases = new Map<string, { readonly versions: number; readonly bytes: number }>();
  for (const id of table.withPrefix(`${keyNamed(kubernetes?.root ?? '')}/secrets/`)) {
    const [, release] = helmKey.exec(table.keys.textOf(id)) ?? [];
    if (release === undefined || table.liveBytesOf(id) === 0) continue;
    const { versions = 0, bytes = 0 } = releases.get(release) ?? {};
    releases.set(release, { versions: versions + 1, bytes: bytes + table.liveBytesOf(id) });
  }
  return [...releases.values()]
    .filter(({ versions }) => versions > usualHelmVersions)
    .reduce((sum, { bytes }) => sum + bytes, 0);
}
