import type { StatusReport } from '../../../machines/status-report.ts';

/** Returns a node's path for display. In JSON, a recovery has the same path as a restore. */
export function pathText({ path, fromOwnData }: StatusReport['node']): string | null {
  return fromOwnData ? 'recover-from-own-data' : path;
}
