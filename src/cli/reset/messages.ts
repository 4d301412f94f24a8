import { machine, option } from '../../../machines/advice/wording.ts';
import { expiryLines } from '../../adapters/etcd/data-dir/expire-moved-aside.ts';
import { say } from '../../base/errors/say.ts';
import type { NodeDirs, NodeFiles } from '../../cluster/recovery/node-files.ts';
import type { AllowedReset } from '../../cluster/recovery/plan-reset.ts';

export interface ResetPlan extends AllowedReset {
  readonly found: NodeFiles;
}

export function previewLines(plan: ResetPlan): readonly string[] {
  const { found, membership } = plan;
  const { data, files, storeUrl } = found;
  const revision = data?.revision ? ` (revision ${data.revision})` : '';
  return [
    `Node: ${membership.name ?? 'unknown'}`,
    `Lineage: ${membership.lineage ?? 'unknown'}`,
    data === null ? 'Data: none' : `Will be moved aside: ${data.path}${revision}`,
    ...files.map((path) => `Will be removed: ${path}`),
    `Not changed: logs, certificates and the backup store${storeUrl ? ` ${storeUrl}` : ''}`,
    ...(plan.cluster === 'left' ? ['Cluster: running, and no longer lists this node'] : []),
    ...warningsOf(plan).map((warning) => `Warning: ${warning}`),
    ...(data === null ? [] : expiryLines),
    `Next start: ${nextStart}`,
  ];
}

const nextStart =
  'the node joins a running cluster if it finds one. Otherwise, if its backup store holds ' +
  'backups, it restores the latest one or waits for "e2d restore". Without backups, it restores ' +
  say`the source in ${option('restore-from')}, if that is set. To create an empty cluster, reset every node, ` +
  say`remove ${option('restore-from')}, and change ${option('snapshot-backup-url')} to an empty location or remove it.`;

export function warningsOf({ found, membership, cluster }: ResetPlan): readonly string[] {
  const names = [...new Set(membership.members.map(({ name }) => name))];
  const reason =
    names.length === 0
      ? 'This node has no member addresses to check'
      : `No member responds (checked: ${names.join(', ')})`;
  const isOnlyMember = names.length === 1 && names[0] === membership.name;
  const mayExist = isOnlyMember
    ? 'This node knows no other member. The cluster may still exist if it has grown since.'
    : say`${reason}. The cluster may still exist: its ${machine}s may be powered off or unreachable ` +
      'from here.';
  const disk =
    `${found.missingDisk}. Data on that disk is not reset, and e2d uses it again if the disk ` +
    'returns.';
  return [
    ...(cluster === 'unreachable' ? [mayExist] : []),
    ...(found.missingDisk === null ? [] : [disk]),
  ];
}

export function nothingToResetLines(
  { dataDir, stateDir }: NodeDirs,
  { markerDirs }: NodeFiles,
): readonly string[] {
  return [
    `Nothing to reset: no data in ${dataDir}, no identity in ${stateDir}, and no marker in ` +
      `${markerDirs.join(', ')}.`,
    'If you expected some, use the same user, options and $STATE_DIRECTORY as for "e2d run".',
  ];
}
