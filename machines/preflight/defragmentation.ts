import type { Platform } from '../advice/platform.ts';
import type { MemberDatabase } from '../defrag/defragmentation.ts';
import { checkDefragmentationSpace, type NodeDisk } from '../defrag/disk-space.ts';
import type { ClusterEvidence } from '../membership/evidence.ts';
import { refuseDefragmentation } from '../membership/refuse-hazard.ts';
import { refusePaused } from '../membership/refuse-paused.ts';
import { refuseSecondUnavailable } from '../membership/refuse-restart.ts';
import type { Refusal } from '../rules.ts';
import { blocker, blockersIn, type Finding } from './finding.ts';
import { checkQuorumMargin } from './quorum-margin.ts';

const code = 'E2D_DEFRAG_HELD_UP';

/** S14: says why no member may be defragmented now. A full database has its own procedure. */
export function refuseDefragmentationNow(evidence: ClusterEvidence): Refusal | null {
  const whileFull: Refusal = {
    rule: 'S14',
    sentence: 'the database is full, and e2d must free space in it first',
  };
  const refusal =
    refusePaused(evidence) ?? refuseSecondUnavailable(evidence) ?? refuseDefragmentation(evidence);
  return refusal ?? (evidence.isLocked ? null : whileFull);
}

/** S27: the preflight of `e2d defrag`. The same checks run again before each member. */
export function checkDefragmentation(
  databases: readonly MemberDatabase[],
  evidence: ClusterEvidence,
  disks: readonly NodeDisk[],
  platform?: Platform,
): readonly Finding[] {
  const margin = checkQuorumMargin(evidence).map((finding) => ({ ...finding, code }));
  // The refusal would name the same unhealthy member again.
  const refusal = blockersIn(margin).length > 0 ? null : refuseDefragmentationNow(evidence);
  const space = databases.flatMap(({ memberId, inUseBytes }) => {
    const member = evidence.members.find(({ id }) => id === memberId);
    return member === undefined
      ? []
      : checkDefragmentationSpace(member, inUseBytes, disks, platform);
  });
  return [...margin, ...(refusal === null ? [] : [blockerOf(refusal)]), ...space];
}

function blockerOf({ sentence, command }: Refusal): Finding {
  const remedy =
    command === undefined ? 'Check "e2d status", and try again later.' : `First run: ${command}`;
  return blocker(`Cannot defragment now: ${sentence}.`, remedy, code);
}
