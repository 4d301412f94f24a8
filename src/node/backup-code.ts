/** The code that only a node with a backup store needs. Other nodes do not load it. */

export { LocalRuns } from '../cluster/backup/digests/local-runs.ts';
export { pooledMembers } from '../cluster/backup/disputes/other-members.ts';
export { StoreManager } from '../cluster/backup/manager.ts';
export { openerForNode } from '../cluster/backup/opener-for-node.ts';
export { revisionOf } from '../cluster/backup/store-watch.ts';
export { isUndonePoint, restorableUpTo } from '../cluster/shutdown/backup-end.ts';
export { realShutdownHost } from '../cluster/shutdown/real-shutdown-host.ts';
export { realBackupHost } from './real-backup-host.ts';
