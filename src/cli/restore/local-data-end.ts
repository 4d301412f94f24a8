import { join } from 'node:path';
import type { SurvivorStatus } from '../../../machines/recovery/rank-sources.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { readDataEnd } from '../../etcd/data-dir/data-end.ts';
import { readOwner } from '../../etcd/data-dir/wal-owner.ts';

/**
 * Reads the position of this node's data from its files, because its etcd may be hung. Returns null
 * if the files are unreadable or belong to another member.
 */
export async function ownDataEnd(
  dataDir: string,
  { etcd }: StatusReport,
): Promise<SurvivorStatus | null> {
  const member = join(dataDir, 'member');
  try {
    const { memberId, clusterId } = await readOwner(join(member, 'wal'));
    if (memberId !== etcd.memberId) return null;
    const { term, index, revision = null } = await readDataEnd(member);
    return { clusterId, raftTerm: term, index, revision, dbSizeBytes: null, isAtRest: true };
  } catch {
    // The caller may be allowed to query the node, but not to read its files.
    return null;
  }
}
