import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { request } from 'node:https';
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls';
import type { Member } from '../../machines/facts.ts';
import type { TrustReport } from '../../machines/membership/refuse-restart.ts';
import { systemClock } from '../clock/clock.ts';
import type { KeyPairFiles, TlsFiles } from '../config/node-config.ts';
import { textOf } from '../errors/e2d-error.ts';
import { readTlsFile } from '../errors/tls-file.ts';
import { examine } from '../pki/examine.ts';
import { toPem } from '../pki/pem.ts';
import { readCertificates } from '../pki/read-certificates.ts';
import { hostOf } from '../runtime/host-of.ts';

/**
 * Fingerprints (SHA-256) of the authorities that an etcd trusts. `clients` is empty when etcd
 * demands no certificates of its clients.
 */
export interface TrustedAuthorities {
  readonly clients: readonly string[];
  readonly peers: readonly string[];
}

/** The time that another node has to show its certificate, and to answer. */
export const dialTimeoutMs = 2_000;

/**
 * Reads the authorities that an etcd would trust if it started now. Rejects when a file cannot be
 * read.
 */
export async function readAuthorities(tls: TlsFiles): Promise<TrustedAuthorities> {
  const [clients, peers] = await Promise.all([
    tls.clientCertAuth ? readFingerprints(tls.caCertFile) : [],
    readFingerprints(tls.peerCaCertFile),
  ]);
  return { clients, peers };
}

/** Returns a digest of the authorities that does not depend on their order. */
export function digestOf({ clients, peers }: TrustedAuthorities): string {
  const text = JSON.stringify([[...clients].sort(), [...peers].sort()]);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

async function readFingerprints(path: string): Promise<readonly string[]> {
  return readCertificates(await readFile(path)).map(({ fingerprint }) => fingerprint);
}

/**
 * S14: refuses new authorities unless this node and every member would accept each other: after
 * the restart it could not talk to the others, and its vote would be lost. `inEtcd` is what its
 * running etcd trusts.
 */
export async function examineTrust(
  members: readonly Member[],
  { inEtcd, ...dialling }: Dialling & { readonly inEtcd: TrustedAuthorities | null },
): Promise<TrustReport> {
  const meetings = await meet(members, dialling);
  const isNew = ({ hasAnswered, authorities }: Meeting) =>
    hasAnswered && !authorities.some((one) => inEtcd?.peers.includes(one) ?? true);
  const first = meetings.find(isRefusal);
  return {
    refusal: first === undefined ? null : { rule: 'S14', sentence: sentenceOn(first) },
    trustedAnew: meetings.filter(isNew).map(({ id }) => id),
  };
}

function sentenceOn({ id, url, problem, refusedBy }: RefusedCertificate): string {
  return refusedBy === 'this'
    ? `member ${id} shows at ${url} what the new authorities refuse: ${problem}`
    : `member ${id} does not accept at ${url} the certificate that this node has now: ${problem}`;
}

interface Dialling {
  readonly tls: TlsFiles;
  readonly signal: AbortSignal;
}

/** What came of a connection to a member by TLS. */
interface Meeting {
  readonly id: string;
  readonly url: string;
  /** The reason why one of the two refuses the other, or nobody answers; null when all is well. */
  readonly problem: string | null;
  /** The end that refuses the other: this node, or the member. */
  readonly refusedBy: 'this' | 'other';
  /** It has answered a request of this node, and so accepts its certificate. */
  readonly hasAnswered: boolean;
  /** Fingerprints of the authorities of its certificate, once that was accepted. */
  readonly authorities: readonly string[];
}

type RefusedCertificate = Meeting & { readonly problem: string };

function isRefusal(meeting: Meeting): meeting is RefusedCertificate {
  return meeting.problem !== null;
}

/**
 * Connects to these members by TLS, and returns those that this node's present files do not accept,
 * or that do not accept its present certificate.
 */
export async function refusedCertificates(
  members: readonly Pick<Member, 'id' | 'peerUrls' | 'clientUrls'>[],
  dialling: Dialling,
): Promise<readonly RefusedCertificate[]> {
  return (await meet(members, dialling)).filter(isRefusal);
}

async function meet(
  members: readonly Pick<Member, 'id' | 'peerUrls' | 'clientUrls'>[],
  { tls, signal }: Dialling,
): Promise<readonly Meeting[]> {
  const [asClient, asPeer] = await Promise.all([
    shown(tls.caCertFile, tls.client),
    shown(tls.peerCaCertFile, tls.peer),
  ]);
  const dials = members.flatMap(({ id, peerUrls, clientUrls }) => [
    ...peerUrls.map((url) => ({ id, url, own: asPeer, asks: true })),
    ...clientUrls.map((url) => ({ id, url, own: asClient, asks: false })),
  ]);
  return Promise.all(
    dials.filter(({ url }) => url.startsWith('https:')).map((one) => dial(one, signal)),
  );
}

interface Shown {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
  /** Fingerprints of the authorities that this certificate is of. */
  readonly issuers: readonly string[];
}

async function shown(caFile: string, { certFile, keyFile }: KeyPairFiles): Promise<Shown> {
  const [ca, cert, key] = await Promise.all([
    readTlsFile(caFile),
    readTlsFile(certFile),
    readTlsFile(keyFile),
  ]);
  return { ca, cert, key, issuers: issuersOf(ca, cert) };
}

interface Dial extends Pick<Meeting, 'id' | 'url'> {
  readonly own: Shown;
  /** Whether an answer is waited for. A client port may serve nothing but gRPC. */
  readonly asks: boolean;
}

/**
 * Connects to a URL by TLS. Only an answer tells that our certificate was accepted: by TLS 1.3 our
 * end is done before the other one has looked at it. A member that refuses it, but shows one of the
 * same authority, has the new files as well, and takes them up when its etcd restarts. By TLS 1.2
 * it refuses ours before the connection stands, but has shown its own by the time of `keylog`.
 */
function dial({ id, url, own, asks }: Dial, signal: AbortSignal): Promise<Meeting> {
  const { port } = new URL(url);
  const host = hostOf(url);
  const { issuers, ...files } = own;
  return new Promise((done) => {
    let authorities: readonly string[] | null = null;
    const options = { host, port, path: '/version', agent: false, signal };
    const asked = request({ ...options, ...files, timeout: dialTimeoutMs });
    const end = (trouble: string | null) => {
      const isKin = authorities?.some((one) => issuers.includes(one)) ?? false;
      done({
        id,
        url,
        authorities: authorities ?? [],
        hasAnswered: asks && trouble === null,
        problem: isKin ? null : trouble,
        refusedBy: authorities === null ? 'this' : 'other',
      });
      asked.destroy();
    };
    asked.once('socket', (socket) => {
      if (!(socket instanceof TLSSocket)) return;
      socket.on('keylog', () => {
        authorities ??= confirmingAuthorities(socket.getPeerCertificate(true), {
          ca: own.ca,
          host,
        });
      });
      socket.once('secureConnect', () => {
        authorities = chainOf(socket.getPeerCertificate(true));
        if (!asks) end(null);
      });
    });
    asked.once('response', () => end(null));
    asked.once('timeout', () => end('it did not answer in time'));
    asked.on('error', (problem) => end(signal.aborted ? 'it was called off' : textOf(problem)));
    asked.end();
  });
}

/**
 * Returns the fingerprints of our authorities that confirm what a server shows. Null when they do
 * not, or it has shown nothing yet: nobody else has checked it so early.
 */
function confirmingAuthorities(
  shown: DetailedPeerCertificate | null,
  { ca, host }: { readonly ca: Buffer; readonly host: string },
): readonly string[] | null {
  const pem = Buffer.from(
    derOf(shown)
      .map((der) => toPem('CERTIFICATE', der))
      .join(''),
  );
  const flaws = examine({
    certificate: { path: host, pem },
    authorities: { path: 'ours', pem: ca },
    purposes: ['server'],
    hosts: [host],
    now: systemClock.wallTime(),
  });
  return flaws.length === 0 ? issuersOf(ca, pem) : null;
}

function derOf(shown: Partial<DetailedPeerCertificate> | null | undefined): readonly Buffer[] {
  const { raw, issuerCertificate: above } = shown ?? {};
  if (raw === undefined) return [];
  return above === shown ? [raw] : [raw, ...derOf(above)];
}

/** Returns the fingerprints of the authorities above a certificate. */
function chainOf({ issuerCertificate: above, ...leaf }: DetailedPeerCertificate): string[] {
  if (above === undefined || above.fingerprint256 === leaf.fingerprint256) return [];
  return [above.fingerprint256, ...chainOf(above)];
}

function issuersOf(ca: Buffer, cert: Buffer): readonly string[] {
  const chain = readCertificates(cert);
  return readCertificates(ca)
    .filter(({ x509 }) =>
      chain.some((one) => one.x509.checkIssued(x509) && one.x509.verify(x509.publicKey)),
    )
    .map(({ fingerprint }) => fingerprint);
}
