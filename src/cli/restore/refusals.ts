import { joinWithAnd } from '../../../machines/in-series.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { E2dError } from '../../errors/e2d-error.ts';

/** The requests that `e2d restore` can make, depending on the node's state. */
export type RestoreMode = 'approve' | 'goBack' | 'rebuild';

/**
 * Returns `approve` for a cluster that lost its data, `rebuild` for one whose data is damaged, and
 * `goBack` for a running one. Throws `E2D_RESTORE_REFUSED` when none is possible.
 */
export function restoreModeOf(report: StatusReport): RestoreMode {
  const { waitingFor, node, quorum, cluster } = report;
  if (hasOnlyDamagedData(report)) return 'rebuild';
  if (awaitsRestore(report)) return 'approve';
  if (quorum.state === 'held' && cluster.lineage !== null) return 'goBack';
  if (quorum.witnesses.length > 0)
    throw localEtcdOnlyError(report, 'Type "e2d restore" on one of them.');
  if (quorum.state === 'lost') {
    throw refused(
      'The cluster has lost its quorum, and cannot be asked to go back.',
      'Bring the other members back; if they are gone for good, "e2d recover" shows what is left. "e2d recover --source ID" restores a snapshot without quorum.',
    );
  }
  const why = waitingFor === null ? `it is ${node.state}` : `it waits: ${waitingFor.sentence}`;
  throw refused(
    `Node ${node.name} can restore nothing now: ${why}.`,
    'Look at "e2d status", and try again once it waits for your word or the cluster runs.',
  );
}

function hasOnlyDamagedData({ etcd, peers, cluster }: StatusReport): boolean {
  const here = [etcd, ...peers.filter(({ liveness }) => liveness === 'alive')];
  const held = here.map(({ data }) => data).filter((data) => data !== 'none');
  return cluster.lineage !== null && held.length > 0 && held.every((data) => data === 'unreadable');
}

/**
 * Checks whether the node is still deciding, and waits for something that an operator's
 * confirmation may resolve: the restore itself, its lineage, unreachable machines or an unreadable
 * backup store. The node decides whether it does.
 */
export function awaitsRestore({ node, etcd, waitingFor }: StatusReport): boolean {
  const rule = waitingFor?.rule ?? '';
  // In this state, the node may be retrying an unusable snapshot indefinitely.
  if (node.state.startsWith('active.restoringFromSnapshot.')) return etcd.pid === null;
  return (
    node.state.startsWith('active.deciding.') && ['S1', 'S2', 'S4', 'S6', 'S29'].includes(rule)
  );
}

/** Returns the lineage that will be discarded (S15). Throws `E2D_RESTORE_REFUSED`. */
export function recoverableLineage(report: StatusReport): string {
  const { quorum, cluster, node } = report;
  if (quorum.state === 'held') {
    throw refused(
      'The cluster has quorum: there is nothing to recover from.',
      'To have it go back to a snapshot, use "e2d restore ID".',
    );
  }
  if (quorum.witnesses.length > 0) throw localEtcdOnlyError(report, 'Nothing is to be recovered.');
  if (cluster.lineage !== null) return cluster.lineage;
  if (node.name === '') {
    throw refused(
      'This node has just been started, and still looks at its data.',
      'Try again soon.',
    );
  }
  if (quorum.state === 'lost') {
    throw refused(
      `Node ${node.name} has data of a cluster that was lost before it had said what it is.`,
      'Bring its other nodes back; if their data is gone for good, stop e2d and its etcd here, move "member" out of the data dir, and start e2d again: the nodes then restore the newest snapshot, if there is one.',
    );
  }
  throw refused(
    `Node ${node.name} knows of no cluster whose quorum could be lost.`,
    'Run it on a node that has the cluster’s data, and if this one has it, start its e2d anew first; if no node has, see "e2d restore".',
  );
}

/** Returns the error for a node whose own etcd is failing while its peers report quorum. */
function localEtcdOnlyError({ quorum, node }: StatusReport, remedy: string): E2dError {
  return refused(
    `The cluster has quorum, by the word of ${joinWithAnd(quorum.witnesses)}: only the etcd of node ${node.name} is cut off, or ill.`,
    `${remedy} "e2d status" says what this node waits for.`,
  );
}

/** Throws `E2D_RESTORE_REFUSED` if `--lineage` is not the lineage that will be discarded. */
export function refuseOtherLineage(named: string, lineage: string): void {
  if (named === lineage) return;
  throw refused(
    `--lineage ${named} is not the cluster's: it is of lineage ${lineage}.`,
    'Nothing was done. Look at "e2d status": this may be another cluster than you think.',
  );
}

export function refused(message: string, remedy: string): E2dError {
  return new E2dError(message, { code: 'E2D_RESTORE_REFUSED', remedy });
}
