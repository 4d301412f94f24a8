/** The code that only a node with a backup store needs. Other nodes do not load it. */
export { realBackupHost } from '../backup/snapshots/backup-host.ts';
export { StoreManager } from '../backup/snapshots/manager.ts';
export { revisionOf } from '../backup/snapshots/store-watch.ts';
export { realShutdownHost } from '../shutdown/real-shutdown-host.ts';
