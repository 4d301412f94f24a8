import { isSecure } from '../../../machines/schemes.ts';
import { type CertificateProblem, isCurrent } from '../../adapters/x509/examine.ts';
import type { Certificate } from '../../adapters/x509/read-certificates.ts';
import { readTlsFile } from '../../adapters/x509/read-tls-file.ts';
import type { EtcdUrls, TlsFiles } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { isPermanentProblem, type KeyPairRole, keyPairProblems } from './check-tls.ts';
import type { TrustedCas } from './trusted-cas.ts';

/** Why new TLS connections fail. Open ones keep working, so no probe of etcd shows it. */
export interface UnusableCertificate extends Pick<CertificateProblem, 'sentence' | 'remedy'> {
  /** False if only the connections of other members, or those of e2d, fail. */
  readonly blocksClients: boolean;
}

interface ParsedFile {
  readonly role: string;
  readonly certificates: readonly Certificate[];
}

/** Tracks whether handshakes can succeed. etcd reads its key pairs for each, but its CAs once. */
export class CertificateUsability {
  readonly #tls: TlsFiles;
  readonly #urls: EtcdUrls;
  /** What the last check depended on. Chains are verified again only when that changes. */
  #checked = '';
  #ofFiles: UnusableCertificate | null = null;
  /** The fingerprint of the last usable certificate of each role. */
  readonly #accepted = new Map<KeyPairRole, string | undefined>();
  /** When each CA expires, by fingerprint, including those that have left the files. */
  readonly #caEnds = new Map<string, Date>();

  constructor(tls: TlsFiles, urls: EtcdUrls) {
    this.#tls = tls;
    this.#urls = urls;
  }

  async update(files: readonly ParsedFile[], now: Date): Promise<void> {
    const { server, peer, clientCertAuth } = this.#tls;
    const all = files.flatMap(({ certificates }) => certificates);
    const keys = await Promise.all(
      [server, peer].map(({ keyFile }) => readTlsFile(keyFile).catch(textOf)),
    );
    const states = all.map((certificate) => [certificate.fingerprint, isCurrent(certificate, now)]);
    const inputs = [...keys, ...states].join();
    if (inputs === this.#checked && this.#ofFiles === null) return;
    for (const { usages, fingerprint, notAfter } of all) {
      if (usages.ca) this.#caEnds.set(fingerprint, notAfter);
    }
    const roles: KeyPairRole[] = clientCertAuth ? ['server', 'peer', 'client'] : ['server', 'peer'];
    const found = await Promise.all(roles.map((role) => this.#check(role, files, now)));
    this.#ofFiles = found.find((problem) => problem !== null) ?? null;
    this.#checked = inputs;
  }

  /** `inEtcd` has the CAs that the running etcd was started with, if they are known. */
  problem(inEtcd: TrustedCas | null, now: Date): UnusableCertificate | null {
    if (this.#ofFiles !== null || inEtcd === null) return this.#ofFiles;
    const haveExpired = (cas: readonly string[]) =>
      cas.length > 0 && cas.every((fingerprint) => (this.#caEnds.get(fingerprint) ?? now) < now);
    if (!haveExpired(inEtcd.clients) && !haveExpired(inEtcd.peers)) return null;
    return {
      sentence: 'etcd still uses the expired CA, because it reads the CA file only at startup.',
      remedy: say`Once all nodes have the new files, ${{ action: 'stop', withEtcd: true }}, and ${{ action: 'start-again' }}.`,
      blocksClients: haveExpired(inEtcd.clients) && isSecure(this.#urls.clientAdvertise),
    };
  }

  async #check(
    role: KeyPairRole,
    files: readonly ParsedFile[],
    now: Date,
  ): Promise<UnusableCertificate | null> {
    const leaf = files.find((file) => file.role === role)?.certificates[0]?.fingerprint;
    const blocksClients = role === 'server' && isSecure(this.#urls.clientAdvertise);
    const matters = (problem: CertificateProblem) => {
      // e2d keeps its previous client certificate, and etcd keeps its previous CAs.
      if (role === 'client') return !isPermanentProblem(problem);
      return problem.code !== 'unknown-authority' || leaf !== this.#accepted.get(role);
    };
    try {
      const caFile = role === 'peer' ? this.#tls.peerCaCertFile : this.#tls.caCertFile;
      const authorities = { path: caFile, pem: await readTlsFile(caFile).catch(() => '') };
      const node = { tls: this.#tls, urls: this.#urls, authorities };
      const problems = (await keyPairProblems(role, node, now)).filter(matters);
      // An expired CA renews nothing, so its remedy comes first.
      const first = problems.find(({ code }) => code === 'expired-authority') ?? problems[0];
      if (first) return { sentence: first.sentence, remedy: first.remedy, blocksClients };
      this.#accepted.set(role, leaf);
      return null;
    } catch (error) {
      const remedy = 'Put the file back, and let the user of e2d read it.';
      return role === 'client' ? null : { sentence: textOf(error), remedy, blocksClients };
    }
  }
}
