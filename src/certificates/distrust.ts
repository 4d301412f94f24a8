import type { Peer } from '../../machines/facts.ts';
import type { Clock } from '../clock/clock.ts';
import { startLooking } from '../clock/keep-looking.ts';
import type { TlsFiles } from '../config/node-config.ts';
import { textOf } from '../errors/e2d-error.ts';
import type { Log } from '../log/create-log.ts';
import { refusedCertificates } from './trusted-authorities.ts';

const lookEveryMs = 10_000;

export interface DistrustParts {
  readonly tls: TlsFiles;
  /** Returns the nodes that have quorum while our own etcd has none. */
  readonly witnesses: () => readonly Peer[];
  readonly clock: Pick<Clock, 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'warn'>;
}

export interface DistrustWatch {
  warnings(): readonly string[];
  /** Returns the peers with which the last TLS handshake failed because of a certificate. */
  peers(): readonly Peer[];
  readonly stop: () => void;
}

/**
 * Warns when this node does not accept the certificates of the others. An etcd that was away while
 * the cluster's authority was changed finds nobody who accepts it, and says so in its own log
 * alone. The certificates are checked only while the others have quorum, and our etcd has none.
 */
export function watchDistrust({ tls, witnesses, clock, log }: DistrustParts): DistrustWatch {
  let told: string | null = null;
  let distrusted: readonly Peer[] = [];
  const look = async (signal: AbortSignal) => {
    const { sentence, peers } = await findDistrust(witnesses(), tls, signal).catch((problem) => ({
      sentence: textOf(problem),
      peers: [],
    }));
    signal.throwIfAborted();
    if (sentence !== null && sentence !== told) log.warn({ rule: 'S18' }, `${sentence}.`);
    told = sentence;
    distrusted = peers;
    return lookEveryMs;
  };
  const { stop } = startLooking(look, { clock, firstAfterMs: lookEveryMs });
  return { stop, warnings: () => (told === null ? [] : [told]), peers: () => distrusted };
}

/**
 * Returns the nodes with which a certificate is refused, and a message about the first of them. A
 * node that does not answer is not refused.
 */
async function findDistrust(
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
  const failed = refused.filter(({ problem }) => /certificate|signed|unknown ca/i.test(problem));
  const peers = witnesses.filter(({ name }) => failed.some(({ id }) => id === name));
  const [first] = failed;
  if (first === undefined) return { sentence: null, peers };
  const { id, url, problem, refusedBy } = first;
  const told =
    refusedBy === 'this'
      ? `${id} shows at ${url} a certificate that this node does not accept`
      : `${id} does not accept at ${url} the certificate of this node`;
  const sentence =
    `${told} (${problem}): if the authority of the cluster was changed while this node was away, ` +
    'give it the present one and certificates of it';
  return { sentence, peers };
}
