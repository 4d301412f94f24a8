import { setTimeout as pause } from 'node:timers/promises';
import type { ConnectionOptions, EndpointTls } from '../../../adapters/etcd/client/connection.ts';
import type { CallOptions, EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import {
  createEndpointPool,
  type EndpointPool,
} from '../../../adapters/etcd/client/endpoint-pool.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { Authority } from '../../../adapters/x509/authority.ts';
import { systemClock } from '../../../base/clock/clock.ts';
import type { TlsFiles } from '../../../base/config/node-config.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { endpointTls } from '../tls.ts';
import { issuerOf } from './read-progress.ts';
import type { Rotation } from './rotation.ts';
import { type RotationState, readRotationState } from './rotation-operations.ts';

/** The state of the CA rotation, with the connection through which it was read. */
export interface RotationRead {
  readonly state: RotationState;
  /** The member that answered. */
  readonly endpoint: EtcdEndpoint;
  readonly bounds: CallOptions;
}

interface RotationEtcdOptions {
  readonly url: string;
  /** The options of every connection, except for the certificates, which are read from `tls`. */
  readonly options: ConnectionOptions;
  readonly tls: TlsFiles | null;
  readonly ca: Authority | null;
  readonly signal: AbortSignal;
  readonly onProblem: (message: string) => void;
}

/**
 * A connection to the cluster that survives a CA rotation. During the rotation, this node's etcd
 * restarts, and the certificates that it presents and accepts change, as do the local files.
 */
export class RotationEtcd {
  readonly #tls: TlsFiles;
  readonly #options: RotationEtcdOptions;
  readonly #pool: EndpointPool;
  readonly #localUrl: string;
  #urls: readonly string[];
  #clientTls: EndpointTls = {};
  #rotation: Rotation | null = null;
  #reissued: { readonly before: string; readonly certificate: Buffer } | null = null;

  /** Throws `E2D_ROTATION_REFUSED` if the node has no TLS. */
  constructor(options: RotationEtcdOptions) {
    if (options.tls === null) throw noTlsError();
    this.#tls = options.tls;
    this.#options = options;
    this.#localUrl = options.url;
    this.#urls = [options.url];
    this.#pool = createEndpointPool({ ...options.options, tls: () => this.#clientTls });
  }

  /** Tries each member in turn, this node's first, until one answers or the signal aborts. */
  async state(): Promise<RotationRead> {
    const { signal, onProblem } = this.#options;
    const bounds = { signal, timeoutMs: 3_000 };
    for (;;) {
      await this.#reloadTls();
      const errors: EtcdError[] = [];
      for (const url of this.#urls) {
        signal.throwIfAborted();
        const endpoint = this.#pool.at(url);
        try {
          const state = await readRotationState(endpoint, bounds);
          this.#rotation = state.rotation;
          this.#updateUrls(state);
          return { state, endpoint, bounds };
        } catch (problem) {
          if (!(problem instanceof EtcdError) || !isTransient(problem)) throw problem;
          errors.push(problem);
        }
      }
      onProblem(`No member is reachable (${errors.at(0)?.message ?? ''}). Retrying.`);
      await pause(1_000, undefined, { signal });
    }
  }

  close(): void {
    this.#pool.close();
  }

  #updateUrls({ members }: RotationState): void {
    const others = members.flatMap(({ clientUrls }) => clientUrls);
    this.#urls = [...new Set([this.#localUrl, ...others])];
    this.#pool.keepOnly(this.#urls);
  }

  /** Reloads the certificates. Connections are reopened only if they have changed. */
  async #reloadTls(): Promise<void> {
    const { tls } = await endpointTls(this.#tls);
    if (tls?.ca === undefined || tls.certificate === undefined || tls.key === undefined) return;
    const { ca } = this.#options;
    const added = [ca?.certificate, this.#rotation?.new.certificate];
    const known = added.filter((one) => one !== undefined);
    const clientTls = {
      ca: Buffer.from([String(tls.ca), ...new Set(known)].join('\n')),
      certificate: this.#clientCertificate(tls.certificate),
      key: tls.key,
    };
    if (!isSame(clientTls, this.#clientTls)) this.#clientTls = clientTls;
  }

  /**
   * Returns the client certificate to present to etcd. On a machine without a node, nothing updates
   * the certificate file, so it is reissued in memory if the new CA's key is available.
   */
  #clientCertificate(certificate: Buffer): Buffer {
    const { ca } = this.#options;
    const rotation = this.#rotation;
    const before = String(certificate);
    const shouldReissue = rotation?.phase === 'reissue' || rotation?.phase === 'drop-old';
    if (ca === null || !shouldReissue || issuerOf(before, rotation) !== 'old') return certificate;
    if (this.#reissued?.before !== before) {
      const trusted = rotation.old.certificate;
      const issued = ca.reissue(before, { trusted, now: systemClock.wallTime() });
      this.#reissued = { before, certificate: Buffer.from(issued.certificate) };
    }
    return this.#reissued.certificate;
  }
}

function isSame(clientTls: EndpointTls, before: EndpointTls): boolean {
  return (['ca', 'certificate', 'key'] as const).every(
    (part) => before[part] !== undefined && clientTls[part]?.equals(before[part]) === true,
  );
}

/** Checks whether an error is transient, as during a restart, an election or a file replacement. */
function isTransient({ code }: EtcdError): boolean {
  return ['unavailable', 'deadline', 'no-leader', 'learner-refuses', 'unknown'].includes(code);
}

function noTlsError(): E2dError {
  return new E2dError('This node does not use TLS, so there is no CA to rotate.', {
    code: 'E2D_ROTATION_REFUSED',
    remedy: 'Pass the same TLS options or --config as for "e2d run".',
  });
}
