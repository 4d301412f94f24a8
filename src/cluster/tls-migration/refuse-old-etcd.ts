import { compareVersions, type EtcdVersion } from '../../adapters/etcd/binaries/etcd-version.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';

/**
 * Refuses etcd 3.4 during the migration, because after some starts it confuses TLS and plaintext
 * clients on the same port.
 */
export function refuseOldEtcd(
  { version }: { readonly version: EtcdVersion },
  { tls }: Pick<NodeConfig, 'tls'>,
): void {
  if (tls === null || tls.migration === null) return;
  if (compareVersions(version, '3.5.0') >= 0) return;
  throw new E2dError(`etcd ${version} cannot serve TLS and plaintext clients at the same time.`, {
    code: 'E2D_TLS_MIGRATION',
    remedy: 'Upgrade to etcd 3.5 or later before you migrate to TLS.',
  });
}
