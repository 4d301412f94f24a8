import { option } from '../../../machines/advice/wording.ts';
import { isSecure } from '../../../machines/schemes.ts';
import { flagValue } from '../../adapters/etcd/process/adopt.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { say } from '../../base/errors/say.ts';

/**
 * Returns a message if an adopted etcd's peer TLS flags differ from the current configuration, or
 * null.
 */
export function outdatedFlags(
  { pid, args }: { readonly pid: number; readonly args: readonly string[] },
  { tls, urls }: Pick<NodeConfig, 'tls' | 'urls'>,
): string | null {
  const listensTls = (flagValue(args, 'listen-peer-urls') ?? '').split(',').some(isSecure);
  const hasPeerCert = flagValue(args, 'peer-cert-file') !== null;
  if (listensTls === urls.peerListen.some(isSecure) && hasPeerCert === (tls !== null)) return null;
  return (
    `etcd (process ${pid}) still has the flags of an earlier TLS migration step. Stop e2d with ` +
    say`${option('on-exit')}=stop-etcd, and start it again`
  );
}
