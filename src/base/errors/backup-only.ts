import { E2dError } from './e2d-error.ts';

/** The error for a command that needs a node, but has found `e2d backup`. */
export function backupOnlyError(place: string, instead: string): E2dError {
  return new E2dError(`${place} belongs to e2d backup, which manages no cluster.`, {
    code: 'E2D_BAD_CONFIG',
    remedy: `${instead} For a node, pass --data-dir.`,
  });
}
