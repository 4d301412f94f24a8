import { isFragmented } from '../../../machines/defrag/defragmentation.ts';
import { isQuotaUsageLow } from '../../../machines/defrag/quota.ts';
import type { Advice, Cause, DatabaseUsage, Step } from './report.ts';

/** A step that frees less is not worth a stall. */
export const minGainBytes = 256 * 1024;
const minGainShares = { nearQuota: 0.1, withRoom: 0.25 };
export const defaultQuotaBytes = 2 * 2 ** 30;
const kubernetesName = /^[a-z0-9][a-z0-9.-]*$/;

export interface AdviceFacts
  extends Pick<DatabaseUsage, 'isFull' | 'hasCorruptAlarm' | 'quotaBytes' | 'groups'> {
  readonly cause: Cause;
  /** The revision to compact to, or null if no compaction is possible. */
  readonly compactTo: number | null;
  /** The size now, after a defragmentation, and after the compaction too. */
  readonly bytes: Readonly<Record<'now' | 'defragmented' | 'compacted', number>>;
}

/** Returns the steps that make room, and lose no key. A deletion of Events can follow them. */
export function advise(facts: AdviceFacts): Advice[] {
  const { bytes, isFull, compactTo } = facts;
  // S2: etcdctl clears all alarms at once, including the one that locks clients out.
  if (facts.hasCorruptAlarm) return [];
  const quotaBytes = facts.quotaBytes ?? (isFull ? bytes.now : defaultQuotaBytes);
  const fits = (sizeBytes: number) =>
    isQuotaUsageLow({ sizeBytes, inUseBytes: sizeBytes, quotaBytes });
  const minShare = minGainShares[fits(bytes.now) ? 'withRoom' : 'nearQuota'];
  const minGain = Math.max(minGainBytes, minShare * bytes.now);
  const compacts = compactTo !== null && bytes.defragmented - bytes.compacted >= minGain / 2;
  const gain = bytes.now - (compacts ? bytes.compacted : bytes.defragmented);
  const isWorthStall = isFarBelowQuota(bytes.now, facts.quotaBytes)
    ? isFragmented({ sizeBytes: bytes.now, inUseBytes: bytes.now - gain })
    : gain >= minGain;
  const freesBytes = isWorthStall ? gain : 0;
  const needsQuota = !fits(bytes.now - freesBytes);

  const steps: Step[] = [];
  if (needsQuota) steps.push({ kind: 'raise-quota', bytes: largerQuota(quotaBytes, bytes.now) });
  if (freesBytes > 0 && compacts) steps.push({ kind: 'compact', revision: compactTo });
  if (freesBytes > 0) steps.push({ kind: 'defragment' });
  if (isFull) steps.push({ kind: 'disarm' });
  const [first] = steps;
  if (first === undefined) return [];
  const room: Advice = { action: first.kind, group: null, freesBytes, needsOwner: false, steps };
  return needsQuota ? [room, ...deleteEvents(facts)] : [room];
}

/** etcd reuses free pages, so such a database needs a defragmentation only to save disk space. */
export function isFarBelowQuota(sizeBytes: number, quotaBytes: number | null): boolean {
  return quotaBytes !== null && sizeBytes < quotaBytes / 4;
}

/** S37: the backup could never read the revisions that a later compaction discards. */
export function compactionTarget(
  history: Pick<DatabaseUsage, 'revision' | 'compactedRevision' | 'backedUpRevision'>,
): number | null {
  const { revision, compactedRevision, backedUpRevision } = history;
  const target = Math.min(revision, backedUpRevision ?? revision);
  return target > compactedRevision ? target : null;
}

function largerQuota(quotaBytes: number, sizeBytes: number): number {
  // A database can outgrow its quota, for example if it was restored into a smaller one.
  return Math.ceil(Math.max(2 * quotaBytes, 1.5 * sizeBytes) / 2 ** 20) * 2 ** 20;
}

/** S37: Events expire anyway. Only its owner knows which other data is dispensable. */
function deleteEvents({ cause, groups }: AdviceFacts): Advice[] {
  if (cause.name !== 'events') return [];
  const group = groups.find(({ kind }) => kind === cause.name);
  if (group === undefined || !kubernetesName.test(group.namespace ?? '')) return [];
  if (group.liveBytes < cause.bytes / 2) return [];
  const args = `${group.kind} --namespace ${group.namespace} --all`;
  const steps = [{ kind: 'delete', program: 'kubectl', args }] as const;
  return [{ action: 'delete', group, freesBytes: group.liveBytes, needsOwner: false, steps }];
}
