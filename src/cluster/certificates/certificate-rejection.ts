import type { Peer } from '../../../machines/facts.ts';
import { certificateProblemIn } from '../../adapters/etcd/client/etcd-error.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import type { TlsFiles } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import { refusedCertificates } from './trusted-cas.ts';

const checkIntervalMs = 10_000;

export interface CertificateRejectionDeps {
  readonly tls: TlsFiles;
  /** Returns the nodes that have quorum while our own etcd has none. */
  readonly witnesses: () => readonly Peer[];
  readonly clock: Pick<Clock, 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'warn'>;
}

export interface CertificateRejectionWatch {
  warnings(): readonly string[];
  /** Returns the peers with which the last TLS handshake failed because of a certificate. */
  peers(): readonly Peer[];
  readonly stop: () => void;
}

/**
 * Warns if this node and its peers reject each other's certificates. An etcd that was down during a
 * CA rotation is rejected by everyone, and reports that only in its own log. The check runs only
 * while the peers have quorum and the local etcd does not.
 */
export function watchCertificateRejection({
  tls,
  witnesses,
  clock,
  log,
}: CertificateRejectionDeps): CertificateRejectionWatch {
  let message: string | null = null;
  let rejectedPeers: readonly Peer[] = [];
  const check = async (signal: AbortSignal) => {
    const { sentence, peers } = await findCertificateRejection(witnesses(), tls, signal).catch(
      (problem) => ({
        sentence: textOf(problem),
        peers: [],
      }),
    );
    signal.throwIfAborted();
    if (sentence !== null && sentence !== message) log.warn({ rule: 'S18' }, `${sentence}.`);
    message = sentence;
    rejectedPeers = peers;
    return checkIntervalMs;
  };
  const { stop } = startPolling(check, { clock, firstAfterMs: checkIntervalMs });
  return { stop, warnings: () => (message === null ? [] : [message]), peers: () => rejectedPeers };
}

/**
 * Returns the peers with which a certificate is rejected, and a message about the first one.
 * Unreachable peers are not included.
 */
async function findCertificateRejection(
  witnesses: readonly Peer[],
  tls: TlsFiles,
  signal: AbortSignal,
): Promise<{ readonly sentence: string | null; readonly peers: readonly Peer[] }> {
  const members = witnesses.map(({ name, peerUrl, clientUrl }) => ({
    id: name,
    peerUrls: [peerUrl],
    clientUrls: [clientUrl],
  }));
  const refused = await refusedCertificates(members, { tls, signal });
  const failed = refused.filter(({ problem }) => certificateProblemIn(problem) !== null);
  const peers = witnesses.filter(({ name }) => failed.some(({ id }) => id === name));
  const [first] = failed;
  if (first === undefined) return { sentence: null, peers };
  const { id, url, problem, refusedBy } = first;
  const message =
    refusedBy === 'this'
      ? `this node rejects the certificate of ${id} at ${url}`
      : `${id} at ${url} rejects this node's certificate`;
  const text =
    `${message} (${problem}). If the CA was rotated while this node was down, install the current ` +
    'CA and certificates signed by it';
  return { sentence: text, peers };
}
