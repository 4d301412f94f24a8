import { E2dError } from '../errors/e2d-error.ts';

/** Creates the error for a refused etcd version change. */
export function versionRefused(why: string): E2dError {
  return new E2dError(`The version of etcd stays as it is: ${why}.`, {
    code: 'E2D_UPGRADE_REFUSED',
    remedy:
      'See "e2d status --cluster" for the versions that run, and docs/upgrades.md for the ways.',
  });
}
