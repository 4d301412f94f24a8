import { dirname, join, resolve } from 'node:path';
import type { PairFiles } from '../../adapters/x509/certificate-files.ts';
import { type Profile, profiles } from '../../adapters/x509/profiles.ts';
import { realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import type { Invocation } from '../command.ts';
import { helpOf } from '../own-flags.ts';
import { type CaFiles, textFlag } from './session.ts';

/** A certificate and key from the node's configuration, and the CA that should sign it. */
export interface NodeCertificate extends PairFiles {
  readonly profile: Profile;
  readonly caCertFile: string;
}

export interface SelectedCertificates extends CaFiles {
  /** The node's certificates. Empty if the command names files or a directory. */
  readonly ofNode: readonly NodeCertificate[];
  /** The directory to search for other certificates. */
  readonly dir: string;
  /** True if a flag or the configuration names the CA, which must then exist. */
  readonly isCaNamed: boolean;
}

/**
 * Selects the certificates for a command. If it names no file or directory, they are those in the
 * local node's configuration, or else those in the current directory. Throws the errors of
 * `loadValues`.
 */
export async function selectCertificates(invocation: Invocation): Promise<SelectedCertificates> {
  const { command, flags, args } = invocation;
  const environment = realHostEnvironment();
  const resolvePath = (written: string) => resolve(environment.cwd, written);
  const namedDir = textFlag('dir', invocation);
  const isOfNode = args.length === 0 && namedDir === undefined;
  const values = await loadValues({ help: helpOf(command), flags, isOfNode }, environment);
  const { 'ca-cert': caCert, 'ca-key': caKey, 'peer-ca-cert': peerCaCert } = values;
  const named = isOfNode ? profiles : [];
  const pairs = named.flatMap((profile) => {
    const [certFile, keyFile] = [values[`${profile}-cert`], values[`${profile}-key`]];
    if (certFile === undefined || keyFile === undefined) return [];
    return [{ profile, certFile: resolvePath(certFile), keyFile: resolvePath(keyFile) }];
  });
  const isInConfig = pairs.length > 0 && caCert !== undefined;
  const dir = resolvePath(namedDir ?? (isInConfig ? dirname(caCert) : '.'));
  const caCertFile = caCert === undefined ? join(dir, 'ca.crt') : resolvePath(caCert);
  const signerOf = (profile: Profile) =>
    profile === 'peer' && peerCaCert !== undefined ? resolvePath(peerCaCert) : caCertFile;
  return {
    ofNode: pairs.map((pair) => ({ ...pair, caCertFile: signerOf(pair.profile) })),
    dir,
    caCertFile,
    caKeyFile: caKey === undefined ? join(dir, 'ca.key') : resolvePath(caKey),
    isCaNamed: caCert !== undefined,
  };
}
