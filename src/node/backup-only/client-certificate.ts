import type { CertificateReport } from '../../../machines/status-report.ts';
import { type Unknown, unknown } from '../../../machines/verdict.ts';
import { expiryOf, expiryReports, expiryWarning } from '../../adapters/x509/expiry.ts';
import { type Certificate, readCertificates } from '../../adapters/x509/read-certificates.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { textOf } from '../../base/errors/e2d-error.ts';

const checkIntervalMs = 10_000;

/** Returns the certificate for a new connection. Rejects if it or its key is unusable. */
type ReadCertificate = () => Promise<Buffer | undefined>;

/** Tracks when the client certificate of `e2d backup` expires. Its owner renews it, not e2d. */
export class ClientCertificateWatch {
  readonly #path: string;
  readonly #read: ReadCertificate;
  readonly #clock: Clock;
  readonly #poller: { readonly stop: () => void };
  #chain: readonly Certificate[] = [];
  #failure: { readonly error: string; readonly atMs: number } | null = null;

  constructor(path: string, read: ReadCertificate, clock: Clock) {
    this.#path = path;
    this.#read = read;
    this.#clock = clock;
    const poll = () => this.refresh().then(() => checkIntervalMs);
    this.#poller = startPolling(poll, { clock, firstAfterMs: checkIntervalMs });
  }

  /** Keeps the last dates if the files are unusable, so that a failed renewal ends no alert. */
  async refresh(): Promise<void> {
    try {
      const chain = readCertificates(String(await this.#read()));
      if (chain.length === 0) throw new Error(`${this.#path} contains no PEM certificate.`);
      [this.#chain, this.#failure] = [chain, null];
    } catch (cause) {
      const error = `the next connection to etcd will fail: ${textOf(cause).replace(/\.$/, '')}`;
      this.#failure = { error, atMs: this.#failure?.atMs ?? this.#clock.nowMs() };
    }
  }

  report(): readonly CertificateReport[] {
    const file = { role: 'client', path: this.#path, certificates: this.#chain };
    return expiryReports([file], this.#clock.wallTime());
  }

  /** Returns why the dates in `report` do not show that the certificate is valid, or null. */
  problem(): Unknown | null {
    if (this.#failure === null) return null;
    const { error, atMs } = this.#failure;
    return unknown({ cause: 'tls', error }, this.#clock.nowMs() - atMs);
  }

  warnings(): readonly string[] {
    const expiry = expiryOf(this.#chain, this.#clock.wallTime());
    const advice = 'replace it and its key. e2d needs no restart';
    const warning = expiry && expiryWarning(this.#path, expiry, advice);
    return [this.#failure?.error ?? null, warning].filter((one) => one !== null);
  }

  stop(): void {
    this.#poller.stop();
  }
}
