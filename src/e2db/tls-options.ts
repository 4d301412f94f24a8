import { createPrivateKey } from 'node:crypto';
import { createRequire } from 'node:module';
import type { SecureContextOptions } from 'node:tls';

/** The contents of PEM files. Without `ca`, the default CAs of Node.js are trusted. */
interface PemFiles {
  readonly ca?: Buffer | undefined;
  readonly cert?: Buffer | undefined;
  readonly key?: Buffer | undefined;
}

/**
 * Returns the options with which Node.js accepts the same certificates as etcd. The daemon imports
 * this file too. It lives here because e2db must not depend on the daemon.
 */
export function tlsOptionsLikeEtcd({ ca, cert, key }: PemFiles): SecureContextOptions {
  // Every command imports this file, and loading TLS is slow.
  const tls: typeof import('node:tls') = createRequire('/')('node:tls');
  return {
    ca,
    cert,
    key: key && standardKey(key),
    // Go trusts every certificate in the CA file. OpenSSL would also need the root above it.
    allowPartialTrustChain: ca !== undefined,
    // Go accepts RSA keys of 1024 bits, which Node.js refuses by default.
    ciphers: `${tls.DEFAULT_CIPHERS}:@SECLEVEL=1`,
  };
}

const keyBlock = /-----BEGIN (?:[\w ]{1,40} )?PRIVATE KEY-----([^-]*)-----END /;

/**
 * Returns the first private key of a PEM file as PKCS#8, or the file itself if it has none. Go
 * tries every format whatever the label says. cfssl relies on that with "Ed25519 PRIVATE KEY".
 */
export function standardKey(pem: Buffer | string): Buffer | string {
  const key = Buffer.from(keyBlock.exec(pem.toString())?.[1] ?? '', 'base64');
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      const parsed = createPrivateKey({ key, format: 'der', type });
      return parsed.export({ format: 'pem', type: 'pkcs8' });
    } catch {
      // The key may be in the next format. If it is in none, loading the file reports that.
    }
  }
  return pem;
}
