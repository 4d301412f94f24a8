import { createHash } from 'node:crypto';
import type { DetailedPeerCertificate } from 'node:tls';
import type { Member } from '../../../machines/facts.ts';
import type { TrustReport } from '../../../machines/membership/refuse-restart.ts';
import { checkCertificate } from '../../adapters/x509/examine.ts';
import { pemBlocksForEtcd } from '../../adapters/x509/pem.ts';
import { readCertificates } from '../../adapters/x509/read-certificates.ts';
import { readTlsFile } from '../../adapters/x509/read-tls-file.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { hostOf, portOf } from '../../base/config/host-of.ts';
import type { KeyPairFiles, TlsFiles } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { toPem } from '../../base/files/pem-file.ts';
import { readBytes } from '../../base/files/text.ts';
import { loadHttps, loadTls } from '../../base/http/network-modules.ts';
import { tlsOptionsLikeEtcd } from '../../e2db/tls-options.ts';

/**
 * The SHA-256 fingerprints of the CAs that an etcd trusts. `clients` is empty if etcd does not
 * require client certificates.
 */
export interface TrustedCas {
  readonly clients: readonly string[];
  readonly peers: readonly string[];
}

/** The timeout for another node's TLS handshake and response. */
export const dialTimeoutMs = 2_000;

/** Reads the CAs that etcd would trust if it started now. Rejects if a file cannot be read. */
export async function readTrustedCas(tls: TlsFiles): Promise<TrustedCas> {
  const [clients, peers] = await Promise.all([
    tls.clientCertAuth ? readFingerprints(tls.caCertFile) : [],
    readFingerprints(tls.peerCaCertFile),
  ]);
  return { clients, peers };
}

/** Returns a digest of the CAs that does not depend on their order. */
export function digestOf({ clients, peers }: TrustedCas): string {
  const text = JSON.stringify([[...clients].sort(), [...peers].sort()]);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** Omits the CAs that etcd skips, so that repairing the file counts as a change and restarts it. */
async function readFingerprints(path: string): Promise<readonly string[]> {
  const visible = pemBlocksForEtcd(await readBytes(path)).map(({ label, der }) =>
    toPem(label, der),
  );
  return readCertificates(visible.join('')).map(({ fingerprint }) => fingerprint);
}

/**
 * S14: refuses new CAs unless this node and every member would accept each other. Otherwise the
 * restarted etcd could not reach its peers, and its vote would be lost. `inEtcd` is what the
 * running etcd trusts.
 */
export async function examineTrust(
  members: readonly Member[],
  { inEtcd, ...probeOptions }: TlsProbeOptions & { readonly inEtcd: TrustedCas | null },
): Promise<TrustReport> {
  const results = await probeMembers(members, probeOptions);
  const isNew = ({ hasAnswered, authorities }: TlsProbeResult) =>
    hasAnswered && !authorities.some((one) => inEtcd?.peers.includes(one) ?? true);
  const first = results.find(isRefusal);
  return {
    refusal: first === undefined ? null : { rule: 'S14', sentence: rejectionMessage(first) },
    newlyTrusted: results.filter(isNew).map(({ id }) => id),
  };
}

function rejectionMessage({ id, url, problem, refusedBy }: RefusedCertificate): string {
  return refusedBy === 'this'
    ? `the new CAs reject the certificate of member ${id} at ${url}: ${problem}`
    : `member ${id} at ${url} rejects this node's current certificate: ${problem}`;
}

interface TlsProbeOptions {
  readonly tls: TlsFiles;
  readonly signal: AbortSignal;
}

/** The result of a TLS connection attempt to a member. */
interface TlsProbeResult {
  readonly id: string;
  readonly url: string;
  /** Why the connection was rejected or failed, or null on success. */
  readonly problem: string | null;
  /** Which side rejected the other: this node, or the member. */
  readonly refusedBy: 'this' | 'other';
  /** True if the member responded to a request, which shows that it accepts our certificate. */
  readonly hasAnswered: boolean;
  /** The fingerprints of the CAs of the member's certificate, if we accepted it. */
  readonly authorities: readonly string[];
}

type RefusedCertificate = TlsProbeResult & { readonly problem: string };

function isRefusal(result: TlsProbeResult): result is RefusedCertificate {
  return result.problem !== null;
}

/**
 * Connects to these members over TLS with this node's current files, and returns the connections
 * that either side rejects.
 */
export async function refusedCertificates(
  members: readonly Pick<Member, 'id' | 'peerUrls' | 'clientUrls'>[],
  probeOptions: TlsProbeOptions,
): Promise<readonly RefusedCertificate[]> {
  return (await probeMembers(members, probeOptions)).filter(isRefusal);
}

async function probeMembers(
  members: readonly Pick<Member, 'id' | 'peerUrls' | 'clientUrls'>[],
  { tls, signal }: TlsProbeOptions,
): Promise<readonly TlsProbeResult[]> {
  const [asClient, asPeer] = await Promise.all([
    readCredentials(tls.caCertFile, tls.client),
    readCredentials(tls.peerCaCertFile, tls.peer),
  ]);
  const dials = members.flatMap(({ id, peerUrls, clientUrls }) => [
    ...peerUrls.map((url) => ({ id, url, own: asPeer, asks: true })),
    ...clientUrls.map((url) => ({ id, url, own: asClient, asks: false })),
  ]);
  return Promise.all(
    dials.filter(({ url }) => url.startsWith('https:')).map((one) => dial(one, signal)),
  );
}

interface TlsCredentials {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
  /** The fingerprints of the CAs that issued this certificate. */
  readonly issuers: readonly string[];
}

async function readCredentials(
  caFile: string,
  { certFile, keyFile }: KeyPairFiles,
): Promise<TlsCredentials> {
  const [ca, cert, key] = await Promise.all([
    readTlsFile(caFile),
    readTlsFile(certFile),
    readTlsFile(keyFile),
  ]);
  return { ca, cert, key, issuers: issuersOf(ca, cert) };
}

interface Dial extends Pick<TlsProbeResult, 'id' | 'url'> {
  /** This node's CA, certificate and key for the connection. */
  readonly own: TlsCredentials;
  /** Whether to wait for an HTTP response. A client port may serve only gRPC. */
  readonly asks: boolean;
}

/**
 * Connects to a URL over TLS. Only a response shows that our certificate was accepted, because in
 * TLS 1.3 the client finishes the handshake before the server checks it. A member that rejects it
 * but presents a certificate from the same CA also has the new files, and will use them after its
 * etcd restarts. In TLS 1.2 the rejection comes during the handshake, but the member's certificate
 * is already available at the `keylog` event.
 */
function dial(
  { id, url, own: credentials, asks }: Dial,
  signal: AbortSignal,
): Promise<TlsProbeResult> {
  const port = portOf(url);
  const host = hostOf(url);
  const { issuers, ...files } = credentials;
  return new Promise((done) => {
    let caCertificates: readonly string[] | null = null;
    const options = { host, port, path: '/version', agent: false, signal };
    const httpRequest = loadHttps().request({
      ...options,
      ...tlsOptionsLikeEtcd(files),
      timeout: dialTimeoutMs,
    });
    const finish = (failure: string | null) => {
      const hasSameCa = caCertificates?.some((one) => issuers.includes(one)) ?? false;
      done({
        id,
        url,
        authorities: caCertificates ?? [],
        hasAnswered: asks && failure === null,
        problem: hasSameCa ? null : failure,
        refusedBy: caCertificates === null ? 'this' : 'other',
      });
      httpRequest.destroy();
    };
    httpRequest.once('socket', (socket) => {
      if (!(socket instanceof loadTls().TLSSocket)) return;
      socket.on('keylog', () => {
        caCertificates ??= validatingCas(socket.getPeerCertificate(true), {
          ca: credentials.ca,
          host,
        });
      });
      socket.once('secureConnect', () => {
        caCertificates = chainOf(socket.getPeerCertificate(true));
        if (!asks) finish(null);
      });
    });
    httpRequest.once('response', () => finish(null));
    httpRequest.once('timeout', () => finish('the connection timed out'));
    httpRequest.on('error', (problem) =>
      finish(signal.aborted ? 'the connection was cancelled' : textOf(problem)),
    );
    httpRequest.end();
  });
}

/**
 * Returns the fingerprints of our CAs that validate a server's certificate. Returns null if it is
 * invalid or has not been presented yet. Node has not verified it this early in the handshake.
 */
function validatingCas(
  presented: DetailedPeerCertificate | null,
  { ca, host }: { readonly ca: Buffer; readonly host: string },
): readonly string[] | null {
  const pem = Buffer.from(
    derOf(presented)
      .map((der) => toPem('CERTIFICATE', der))
      .join(''),
  );
  const problems = checkCertificate({
    certificate: { path: host, pem },
    authorities: { path: 'ours', pem: ca },
    purposes: ['server'],
    hosts: [host],
    now: systemClock.wallTime(),
  });
  return problems.every(({ code }) => code === 'weak-key') ? issuersOf(ca, pem) : null;
}

function derOf(presented: Partial<DetailedPeerCertificate> | null | undefined): readonly Buffer[] {
  const { raw, issuerCertificate: issuer } = presented ?? {};
  if (raw === undefined) return [];
  return issuer === presented ? [raw] : [raw, ...derOf(issuer)];
}

/** Returns the fingerprints of the CAs in a certificate's chain. */
function chainOf({ issuerCertificate: issuer, ...leaf }: DetailedPeerCertificate): string[] {
  if (issuer === undefined || issuer.fingerprint256 === leaf.fingerprint256) return [];
  return [issuer.fingerprint256, ...chainOf(issuer)];
}

function issuersOf(ca: Buffer, cert: Buffer): readonly string[] {
  const chain = readCertificates(cert);
  return readCertificates(ca)
    .filter(({ x509 }) =>
      chain.some((one) => one.x509.checkIssued(x509) && one.x509.verify(x509.publicKey)),
    )
    .map(({ fingerprint }) => fingerprint);
}
