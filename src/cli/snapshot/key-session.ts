import type { PointInTime } from '../../../machines/backup/point-in-time.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import type {
  KeyContext,
  RestoreContext,
  RestoreRequest,
} from '../../cluster/restore-keys/request.ts';
import type { Selector } from '../../cluster/restore-keys/selector.ts';
import type { Invocation } from '../command.ts';
import { withOwnEtcd } from '../etcd/own-cluster.ts';
import { commandFlag, namesExternalEtcd } from '../own-flags.ts';
import type { BackupHistory } from './backup-history.ts';
import { withRawKeys } from './live-keys.ts';
import { toRestorePoint } from './point-in-time.ts';
import type { GivenRestorePoint } from './point-in-time-flags.ts';
import { printWarnings } from './session.ts';

type Backup = Pick<BackupHistory, 'backup'>;

export function readAt(invocation: Invocation, { backup }: Backup): PointInTime | null {
  const at = commandFlag('at', invocation) as GivenRestorePoint | undefined;
  return at === undefined ? null : toRestorePoint(at, backup.listing.entries);
}

export function readRequest(
  selector: Selector,
  invocation: Invocation,
  backup: Backup,
): RestoreRequest {
  const waitMs = commandFlag('wait', invocation) as number;
  return { selector, at: readAt(invocation, backup), waitMs };
}

export function keyContextOf(history: BackupHistory, invocation: Invocation): KeyContext {
  const warned = new Set<string>();
  return {
    ...history,
    warn(message) {
      if (!warned.has(message)) printWarnings([message], invocation);
      warned.add(message);
    },
    inform: (message) => invocation.terminal.err(`${sanitize(message)}\n`),
  };
}

/** Runs `work` with the backup and with this node's etcd, whose cluster ID is checked (S22). */
export function withRestoreContext<T>(
  history: BackupHistory,
  invocation: Invocation,
  work: (context: RestoreContext) => Promise<T>,
): Promise<T> {
  const isExternalEtcd = namesExternalEtcd(invocation);
  const isLineageImplied = isExternalEtcd && commandFlag('lineage', invocation) === undefined;
  return withOwnEtcd(invocation, history, (etcd) =>
    withRawKeys(invocation, history, (keys) =>
      work({ ...keyContextOf(history, invocation), etcd, keys, isExternalEtcd, isLineageImplied }),
    ),
  );
}
