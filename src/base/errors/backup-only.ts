import { E2dError } from './e2d-error.ts';

/** The error for a command that needs a node, but has found `e2d backup`. */
export function backupOnlyError(place: string): E2dError {
  return new E2dError(`${place} belongs to e2d backup, which manages no cluster.`, {
    code: 'E2D_BAD_CONFIG',
    remedy:
      'To write keys from the backup, pass --etcd-endpoints to "e2d snapshot restore-keys" or ' +
      '"e2d snapshot get-key". To roll back, restore a file from "e2d snapshot get" with your ' +
      'own tools. For a node, pass --data-dir.',
  });
}
