import { E2dError } from '../../base/errors/e2d-error.ts';

/** Creates the error for a refused etcd version change. */
export function versionRefused(why: string): E2dError {
  return new E2dError(`Cannot change the etcd version: ${why}.`, {
    code: 'E2D_UPGRADE_REFUSED',
    remedy:
      'Run "e2d status --cluster" to see the running versions. See docs/operations/upgrade-etcd.md for the ' +
      'supported paths.',
  });
}
