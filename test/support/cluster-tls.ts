import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  CertificateAuthority,
  type KeyPair,
  type LeafOptions,
  type Lifetime,
} from './certificates.ts';
import type { ClientFiles } from './client-access.ts';

export interface ClusterTlsOptions {
  /** Verifies peers against a separate CA, with `--peer-ca-cert`. */
  readonly separatePeers?: boolean;
  /** The remaining lifetime of server and peer certificates. Default: several months. */
  readonly lifeMs?: number;
  /**
   * Leaves etcd's JSON gateway off, which is e2d's default. `TestNode.gateway` does not work then.
   */
  readonly withoutGateway?: boolean;
  /** Gives each node its own CA file and client certificate, which e2d may change. */
  readonly ownFiles?: boolean;
  /** An additional CA, in PEM, that the test's clients trust. */
  readonly alsoTrusted?: string;
}

interface PairFiles {
  readonly certificate: string;
  readonly key: string;
}

/**
 * The certificates of a test cluster. As with `e2d pki gencerts`, server and client certificates
 * have one usage each, and peer certificates have both. Connections from any loopback address come
 * from 127.0.0.1.
 */
export class ClusterTls {
  readonly authority = new CertificateAuthority('e2d-ca', defaultLifetime);
  readonly peerAuthority: CertificateAuthority;
  readonly caFile: string;
  readonly caKeyFile: string;
  readonly peerCaFile: string;
  /** The environment that enables etcd's JSON gateway for tests. Empty with `withoutGateway`. */
  readonly gatewayVariables: Readonly<Record<string, string>>;
  readonly #directory: string;
  readonly #client: PairFiles;
  readonly #lifeMs: number | undefined;
  readonly #ownFiles: boolean;
  readonly #flags = new Map<string, readonly string[]>();

  constructor(directory: string, options: ClusterTlsOptions = {}) {
    const { separatePeers = false, withoutGateway = false, ownFiles = false, lifeMs } = options;
    this.#ownFiles = ownFiles;
    this.#lifeMs = lifeMs;
    this.#directory = join(directory, 'tls');
    mkdirSync(this.#directory);
    this.peerAuthority = separatePeers
      ? new CertificateAuthority('peer-ca', defaultLifetime)
      : this.authority;
    this.caFile = this.file('ca.crt', `${this.authority.certificate}${options.alsoTrusted ?? ''}`);
    this.caKeyFile = this.file('ca.key', this.authority.key);
    this.peerCaFile = this.file('peer-ca.crt', this.peerAuthority.certificate);
    this.#client = this.pairFiles('client', this.authority.issue('etcd client', [], asClient));
    const variables = {
      ETCD_ENABLE_GRPC_GATEWAY: 'true',
      ETCD_CLIENT_CERT_FILE: this.#client.certificate,
      ETCD_CLIENT_KEY_FILE: this.#client.key,
    };
    this.gatewayVariables = withoutGateway ? {} : variables;
  }

  /** What a client of the cluster needs. */
  get client(): ClientFiles {
    return { ca: this.caFile, ...this.#client };
  }

  /** Returns the TLS flags for a node at this address. The first call issues its certificates. */
  flagsFor(host: string): readonly string[] {
    const flags = this.#flags.get(host) ?? this.#issueFor(host);
    this.#flags.set(host, flags);
    return flags;
  }

  #issueFor(host: string): readonly string[] {
    const names = [host, '127.0.0.1'];
    const shortLifetime = this.#lifeMs === undefined ? {} : lifetimeFromNow(this.#lifeMs);
    const server = this.authority.issue('etcd server', names, { ...asServer, ...shortLifetime });
    const peer = this.peerAuthority.issue('etcd peer', names, {
      ...defaultLifetime,
      ...shortLifetime,
    });
    const hasOwnFiles = this.#ownFiles;
    const ca = hasOwnFiles ? this.file(`${host}-ca.crt`, this.authority.certificate) : this.caFile;
    const client = hasOwnFiles
      ? this.pairFiles(`${host}-client`, this.authority.issue('etcd client', [], asClient))
      : this.#client;
    return [
      ...['--ca-cert', ca, '--ca-key', this.caKeyFile],
      ...(this.peerAuthority === this.authority ? [] : ['--peer-ca-cert', this.peerCaFile]),
      ...this.pairFlags('server', this.pairFiles(`${host}-server`, server)),
      ...this.pairFlags('peer', this.pairFiles(`${host}-peer`, peer)),
      ...this.pairFlags('client', client),
    ];
  }

  pairFlags(role: 'server' | 'peer' | 'client', { certificate, key }: PairFiles): string[] {
    return [`--${role}-cert`, certificate, `--${role}-key`, key];
  }

  pairFiles(name: string, pair: KeyPair): PairFiles {
    return {
      certificate: this.file(`${name}.crt`, pair.certificate),
      key: this.file(`${name}.key`, pair.key),
    };
  }

  file(name: string, text: string): string {
    const path = join(this.#directory, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }
}

function lifetimeFromNow(lifeMs: number): Lifetime {
  return { from: new Date(Date.now() - 1_000), to: new Date(Date.now() + lifeMs) };
}

/** Long enough that e2d does not warn about expiry. */
const defaultLifetime = { to: new Date(Date.now() + 90 * 86_400_000) };
const asServer: LeafOptions = { ...defaultLifetime, usages: ['server'] };
const asClient: LeafOptions = { ...defaultLifetime, usages: ['client'] };
