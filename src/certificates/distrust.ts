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
  readonly stop: () => void;
}

/**
 * Warns when this node does not accept the certificates of the others. An etcd that was away while
 * the cluster's authority was changed finds nobody who accepts it, and says so in its own log
 * alone. The certificates are checked only while the others have quorum, and our etcd has none.
 */
export function watchDistrust({ tls, witnesses, clock, log }: DistrustParts): DistrustWatch {
  let told: string | null = null;
  const look = async (signal: AbortSignal) => {
    const sentence = await reasonFor(witnesses(), tls, signal).catch(textOf);
    signal.throwIfAborted();
    if (sentence !== null && sentence !== told) log.warn({ rule: 'S18' }, `${sentence}.`);
    told = sentence;
    return lookEveryMs;
  };
  const { stop } = startLooking(look, { clock, firstAfterMs: lookEveryMs });
  return { stop, warnings: () => (told === null ? [] : [told]) };
}

/**
 * Returns a sentence about the first of these nodes whose certificate the present files refuse;
 * null when they refuse none. A node that does not answer is not refused.
 */
async function reasonFor(
  witnesses: readonly Peer[],
  tls: TlsFiles,
  signal: AbortSignal,
): Promise<string | null> {
  const members = witnesses.map(({ name, peerUrl, clientUrl }) => ({
    id: name,
    peerUrls: [peerUrl],
    clientUrls: [clientUrl],
  }));
  const refused = await refusedCertificates(members, { tls, signal });
  const [first] = refused.filter(({ problem }) => /certificate|signed|unknown ca/i.test(problem));
  if (first === undefined) return null;
  const { id, url, problem, refusedBy } = first;
  const told =
    refusedBy === 'this'
      ? `${id} shows at ${url} a certificate that this node does not accept`
      : `${id} does not accept at ${url} the certificate of this node`;
  return (
    `${told} (${problem}): if the authority of the cluster was changed while this node was away, ` +
    'give it the present one and certificates of it'
  );
}
