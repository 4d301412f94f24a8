import { joinWithAnd } from '../../../machines/join-with-and.ts';
import type { Membership, ResetDecision } from '../../../machines/lifecycle/reset.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { sanitize } from '../../errors/sanitize.ts';
import { expiryLines } from '../../etcd/data-dir/expire-moved-aside.ts';
import type { NodeDirs, NodeFiles } from './node-files.ts';

/** A reset that has passed its checks. */
export interface ResetPlan {
  readonly found: NodeFiles;
  readonly membership: Membership;
  readonly cluster: Extract<ResetDecision, { kind: 'allowed' }>['cluster'];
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
  'backups, it restores the latest one or waits for "e2d restore". To create an empty cluster, ' +
  'reset every node, and change --snapshot-backup-url to an empty location or remove it.';

export function warningsOf({ found, membership, cluster }: ResetPlan): readonly string[] {
  const names = [...new Set(membership.members.map(({ name }) => name))];
  const reason =
    names.length === 0
      ? 'This node has no member addresses to check'
      : `No member responds (checked: ${names.join(', ')})`;
  const isOnlyMember = names.length === 1 && names[0] === membership.name;
  const mayExist = isOnlyMember
    ? 'This node knows no other member. The cluster may still exist if it has grown since.'
    : `${reason}. The cluster may still exist: its machines may be powered off or unreachable ` +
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

export function refusalOf(
  decision: Extract<ResetDecision, { kind: 'refused' }>,
  { name }: Membership,
  { dataDir, stateDir }: NodeDirs,
): E2dError {
  const leave = `"e2d node leave ${name === null ? 'NAME' : shellQuote(name)} --wait"`;
  const choices =
    `To remove only this node, run ${leave} on a running member, then reset this node. To ` +
    'discard the whole cluster, first stop e2d and etcd on every member.';
  const leaveFirst = `To keep the cluster running without this node, first run ${leave}.`;
  switch (decision.blocker) {
    case 'e2d-running':
      return refused(
        `e2d is running with the state directory ${stateDir}`,
        `${leaveFirst} Stop e2d, for example with "systemctl stop e2d", and reset again.`,
      );
    case 'etcd-running':
      return refused(
        `etcd is running on ${dataDir}`,
        `${leaveFirst} Stop that etcd, and reset again.`,
      );
    case 'still-member': {
      const names = joinWithAnd([...new Set(decision.members.map((member) => member.name))]);
      return refused(`it is still a member of a running cluster (${names} responded)`, choices);
    }
    case 'unidentified-member': {
      const details = decision.members.map(
        ({ name, peerUrl, probe }) =>
          `${name} at ${peerUrl}${probe.kind === 'unidentified' ? ` (${probe.problem})` : ''}`,
      );
      return refused(
        'its cluster may be running. These members accept connections, but their member list ' +
          `cannot be read: ${details.join('; ')}`,
        "If they use TLS, pass --ca-cert, --peer-cert and --peer-key, or the node's --config. " +
          `${choices}`,
      );
    }
  }
}

export function refused(reason: string, remedy: string): E2dError {
  return new E2dError(sanitize(`Cannot reset this node: ${reason}.`), {
    code: 'E2D_RESET_REFUSED',
    remedy,
  });
}
