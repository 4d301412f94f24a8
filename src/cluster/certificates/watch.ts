import { type Observable, ReplaySubject } from 'rxjs';
import type { CertificateReport } from '../../../machines/status-report.ts';
import { type Unknown, unknown } from '../../../machines/verdict.ts';
import type { EndpointTls } from '../../adapters/etcd/client/connection.ts';
import { expiryOf, expiryReports, expiryWarning } from '../../adapters/x509/expiry.ts';
import { type Certificate, readCertificates } from '../../adapters/x509/read-certificates.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import type { EtcdUrls, TlsFiles } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { readPemText } from '../../base/files/pem-file.ts';
import type { Log } from '../../base/log/create-log.ts';
import { checkClientTls, isPermanentProblem, tlsProblems } from './check-tls.ts';
import { expiringIntermediate, expiryAdvice } from './expiry-advice.ts';
import { caKeyWarning, renewalTimes } from './renewal.ts';
import { endpointTls } from './tls.ts';
import type { TrustedCas } from './trusted-cas.ts';
import { CertificateUsability, type UnusableCertificate } from './usability.ts';

/**
 * The number of checks during the shortest certificate lifetime. `checkIntervalMs` limits the
 * interval.
 */
const checksPerLifetime = 60;
const checkIntervalMs = { least: 500, most: 10_000, whileUnusable: 2_000 };

export interface CertificateWatchDeps {
  /**
   * The CA key that this node uses to renew its certificates, or null if it does not renew them.
   */
  readonly caKeyFile: string | null;
  /** The URLs for which the local etcd's certificates must be valid. */
  readonly urls: EtcdUrls;
  readonly clock: Pick<Clock, 'wallTime' | 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'warn' | 'info'>;
}

interface WatchedFile {
  readonly role: string;
  readonly path: string;
  /** The certificate's CA file, or null if this is itself a CA file. */
  readonly caFile: string | null;
}

interface FileState extends WatchedFile {
  /** The content that was parsed. A large bundle is not parsed again until it changes. */
  readonly pem?: string;
  readonly certificates: readonly Certificate[];
  /** Why the file could not be read, or null. */
  readonly problem: string | null;
}

/**
 * Checks this node's certificates periodically. It warns before one expires, and makes e2d use a
 * renewed one for new connections. etcd reloads its own files at every handshake.
 */
export class CertificateWatch {
  readonly #files: readonly WatchedFile[];
  readonly #tls: TlsFiles;
  readonly #deps: CertificateWatchDeps;
  readonly #usability: CertificateUsability;
  #clientTls: EndpointTls = {};
  #fileStates: readonly FileState[] = [];
  /** When this node starts renewing each file automatically. Null while none is close to expiry. */
  #renewals: ReadonlyMap<string, Date> | null = null;
  /** The expiry stage that was last logged for each file; -1 if the file was unreadable. */
  #stages = new Map<string, number | null>();
  /** The problem with the files since they last changed, or null. */
  #loadProblem: string | null = null;
  /** When the files were last found to be readable and usable, by the wall clock. */
  #usableAtMs = 0;
  #poller: { readonly stop: () => void } | null = null;
  readonly #checks = new ReplaySubject<void>(1);

  private constructor(tls: TlsFiles, deps: CertificateWatchDeps) {
    this.#tls = tls;
    this.#deps = deps;
    this.#usability = new CertificateUsability(tls, deps.urls);
    this.#usableAtMs = deps.clock.wallTime().getTime();
    const roles = [
      ['ca', tls.caCertFile, null],
      ['server', tls.server.certFile, tls.caCertFile],
      ['peer', tls.peer.certFile, tls.peerCaCertFile],
      ['client', tls.client.certFile, tls.caCertFile],
      ...(tls.peerCaCertFile === tls.caCertFile
        ? []
        : [['peer-ca', tls.peerCaCertFile, null] as const]),
    ] as const;
    this.#files = roles.map(([role, path, caFile]) => ({ role, path, caFile }));
  }

  /**
   * Reads the files and starts watching them. An unreadable file throws `E2D_TLS_FILE` now, but
   * causes only a warning later.
   */
  static async start(tls: TlsFiles, deps: CertificateWatchDeps): Promise<CertificateWatch> {
    const watch = new CertificateWatch(tls, deps);
    watch.#clientTls = (await endpointTls(tls)).tls ?? {};
    await watch.refresh();
    const poll = async () => {
      await watch.refresh();
      const delayMs = checkDelayMs(watch.#fileStates);
      // The check may have met files in the middle of their replacement.
      return watch.unusable() ? Math.min(delayMs, checkIntervalMs.whileUnusable) : delayMs;
    };
    const { clock } = deps;
    watch.#poller = startPolling(poll, { clock, firstAfterMs: checkDelayMs(watch.#fileStates) });
    return watch;
  }

  /** Emits after every check, and immediately to a late subscriber. */
  get checks$(): Observable<void> {
    return this.#checks;
  }

  /** Returns the CA, certificate and key that e2d uses for new connections. */
  readonly shown = (): EndpointTls => this.#clientTls;

  report(): readonly CertificateReport[] {
    return expiryReports(this.#fileStates, this.#deps.clock.wallTime());
  }

  /** Returns why the dates in `report` do not show that the certificates are valid, or null. */
  problem(): Unknown | null {
    const error =
      this.#fileStates.find(({ problem }) => problem)?.problem ??
      this.#loadProblem ??
      this.unusable()?.sentence ??
      null;
    const sinceMs = this.#deps.clock.wallTime().getTime() - this.#usableAtMs;
    return error === null ? null : unknown({ cause: 'tls', error }, sinceMs);
  }

  /** Returns why new connections fail, or null. `inEtcd` has the CAs of the running etcd. */
  unusable(inEtcd: TrustedCas | null = null): UnusableCertificate | null {
    return this.#usability.problem(inEtcd, this.#deps.clock.wallTime());
  }

  warnings(): readonly string[] {
    const now = this.#deps.clock.wallTime();
    // A file that is renewed automatically needs no operator action.
    const messages = this.#fileStates
      .filter((fileState) => !this.#isAutoRenewed(fileState, now))
      .map((fileState) => this.#warningFor(fileState, now));
    return [...new Set([this.#loadProblem, ...messages].filter((message) => message !== null))];
  }

  stop(): void {
    this.#poller?.stop();
    this.#checks.complete();
  }

  /** Checks the files now, and uses changed certificates from then on. */
  async refresh(): Promise<void> {
    const before = fingerprintsOf(this.#fileStates);
    this.#fileStates = await Promise.all(
      this.#files.map((file, at) => read(file, this.#fileStates[at])),
    );
    const isChanged = before !== '' && before !== fingerprintsOf(this.#fileStates);
    if (isChanged || this.#loadProblem !== null) await this.#reloadAndLog();
    await this.#usability.update(this.#fileStates, this.#deps.clock.wallTime());
    if (this.problem() === null) this.#usableAtMs = this.#deps.clock.wallTime().getTime();
    if (isChanged) this.#renewals = null;
    if (isChanged || before === '') await this.#logCaKeyWarning();
    await this.#readRenewals();
    this.#logExpiryStages();
    this.#checks.next();
  }

  /** It is not among `warnings`, because every CA rotation ends with the old key in place. */
  async #logCaKeyWarning(): Promise<void> {
    const { caKeyFile, log } = this.#deps;
    const warning = await caKeyWarning({ tls: this.#tls, caKeyFile });
    if (warning !== null) log.warn(warning);
  }

  async #reloadAndLog(): Promise<void> {
    const { log } = this.#deps;
    const loadProblem = await this.#reload();
    if (loadProblem === null) log.info('Loaded the renewed certificates.');
    else if (loadProblem !== this.#loadProblem) log.warn(loadProblem);
    this.#loadProblem = loadProblem;
  }

  /**
   * Loads the changed files, and returns their problem or null. Files that do not match may be in
   * the middle of a replacement, so e2d keeps using the previous ones. etcd uses its new files
   * immediately, even if they are for another host.
   */
  async #reload(): Promise<string | null> {
    const { urls, clock } = this.#deps;
    try {
      await checkClientTls(this.#tls, clock.wallTime());
      this.#clientTls = (await endpointTls(this.#tls)).tls ?? {};
      const tlsProblem = (await tlsProblems(this.#tls, urls, clock.wallTime())).find(
        isPermanentProblem,
      );
      if (tlsProblem === undefined) return null;
      return (
        `etcd now uses certificates that clients or peers will reject: ${tlsProblem.sentence} ` +
        `${tlsProblem.remedy}`
      );
    } catch (problem) {
      return `e2d cannot use the changed certificates yet: ${textOf(problem)}`;
    }
  }

  /** Warns once at each stage as a certificate approaches expiry. */
  #logExpiryStages(): void {
    const now = this.#deps.clock.wallTime();
    for (const fileState of this.#fileStates) {
      const { path, certificates, problem } = fileState;
      const expiry = expiryOf(certificates, now);
      const stage = problem !== null ? -1 : (expiry?.stage ?? null);
      if (this.#stages.get(path) === stage) continue;
      this.#stages.set(path, stage);
      const message = this.#warningFor(fileState, now);
      const level = this.#isAutoRenewed(fileState, now) ? 'info' : 'warn';
      if (message !== null) this.#deps.log[level](`${message}.`);
    }
  }

  /**
   * Runs only when a certificate is close to expiry, because opening a CA loads the signing code.
   */
  async #readRenewals(): Promise<void> {
    const now = this.#deps.clock.wallTime();
    const isAnyNearExpiry = this.#fileStates.some(({ certificates }) =>
      isNearExpiry(certificates, now),
    );
    if (!isAnyNearExpiry || this.#renewals !== null) return;
    const { caKeyFile } = this.#deps;
    this.#renewals = await renewalTimes({ tls: this.#tls, caKeyFile }).catch(() => new Map());
  }

  #isAutoRenewed({ path, certificates, problem }: FileState, now: Date): boolean {
    const isExpired = expiryOf(certificates, now)?.stage === 0;
    // Renewal replaces only the leaf.
    const needsNewCa = expiringIntermediate(certificates) !== undefined;
    return problem === null && !isExpired && !needsNewCa && this.#renewals?.has(path) === true;
  }

  /** Returns the problem with a file and its remedy, or null. */
  #warningFor({ path, certificates, caFile, problem }: FileState, now: Date): string | null {
    const expiry = expiryOf(certificates, now);
    if (problem !== null || expiry === null) return problem;
    const signedBy = this.#fileStates.find((one) => one.path === caFile) ?? null;
    const renewedFrom = this.#renewals?.get(path) ?? null;
    const { caKeyFile } = this.#deps;
    const expiring = { path, certificates, signedBy, renewedFrom, caKeyFile };
    return expiryWarning(path, expiry, expiryAdvice(expiring, now));
  }
}

function isNearExpiry(certificates: readonly Certificate[], now: Date): boolean {
  return (expiryOf(certificates, now)?.stage ?? null) !== null;
}

function checkDelayMs(states: readonly FileState[]): number {
  const lifetimesMs = states
    .flatMap(({ certificates }) => certificates.slice(0, 1))
    .map(({ notBefore, notAfter }) => notAfter.getTime() - notBefore.getTime());
  const desiredMs = Math.min(...lifetimesMs) / checksPerLifetime;
  return Math.max(checkIntervalMs.least, Math.min(checkIntervalMs.most, desiredMs));
}

async function read(file: WatchedFile, before: FileState | undefined): Promise<FileState> {
  const { path } = file;
  try {
    const pem = await readPemText(path);
    if (pem === before?.pem) return before;
    return { ...file, pem, certificates: readCertificates(pem), problem: null };
  } catch (cause) {
    const problem = `cannot read the certificate ${path} (${textOf(cause)})`;
    return { ...file, certificates: [], problem };
  }
}

function fingerprintsOf(states: readonly FileState[]): string {
  return states.flatMap(({ certificates }) => certificates.map((one) => one.fingerprint)).join();
}
