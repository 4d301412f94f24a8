import { schemesOf } from '../../config/listeners.ts';
import type { NodeConfig, TlsFiles } from '../../config/node-config.ts';

/** A node's place on the way from plain HTTP to TLS, by the options that its e2d is given. */
export type TlsStep = 'plain' | 'prepare' | 'switch' | 'done';

/** Returns the configuration of a plain node as it is at this step. */
export function configAt(step: TlsStep, plain: NodeConfig): NodeConfig {
  if (step === 'plain') return plain;
  const tls = filesOf(step === 'done' ? null : step);
  const { served, told } = schemesOf(tls);
  const by = (scheme: string, url: string) => url.replace(/^http:/, `${scheme}:`);
  const { clientAdvertise, peerAdvertise } = plain.urls;
  const peer = by(told, peerAdvertise);
  return {
    ...plain,
    tls,
    urls: {
      clientListen: served.map((scheme) => by(scheme, clientAdvertise)),
      clientAdvertise: by(told, clientAdvertise),
      peerListen: [peer],
      peerAdvertise: peer,
    },
  };
}

/** Files that nobody reads: certificates themselves are not simulated. */
function filesOf(migration: TlsFiles['migration']): TlsFiles {
  const pair = { certFile: '/etc/e2d/node.crt', keyFile: '/etc/e2d/node.key' };
  const authority = '/etc/e2d/ca.crt';
  return {
    caCertFile: authority,
    peerCaCertFile: authority,
    clientCertAuth: true,
    server: pair,
    peer: pair,
    client: pair,
    migration,
  };
}
