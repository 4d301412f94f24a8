import { type ClusterView, clusterView } from '../context.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';
import { noBackup } from './facts.ts';

export const backupContext = defineContext({
  publishes: { backup: noBackup, changes: undefined, writer: undefined },
  privateFields: {
    /** The `readAtMs` of the last alive records that this node tried to write. */
    aliveTriedAtMs: null as number | null,
    /** False while this node is idle, or still stands by for the leader's node. */
    takesSnapshots: false as boolean,
    /** The revision that the writer must store in time to keep its role. */
    awaitedRevision: 0 as number,
  },
  reads: [...clusterView, 'observedAtMs', 'path', 'pid', 'adoptedPid', 'shutdownCheck', 'restart'],
});

export type BackupContext = ContextOf<typeof backupContext>;
export type BackupUpdate = UpdateOf<typeof backupContext>;

/** The facts that status and other charts need to assess the backup. */
export type BackupView = ClusterView<'observedAtMs' | 'backup' | 'changes'>;
