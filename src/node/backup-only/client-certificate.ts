import type { CertificateReport } from '../../../machines/status-report.ts';
import { expiryOf, expiryWarning } from '../../adapters/x509/expiry.ts';
import { type Certificate, readCertificates } from '../../adapters/x509/read-certificates.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { readPemText } from '../../base/files/pem-file.ts';

const checkIntervalMs = 10_000;

/** Tracks when the client certificate of `e2d backup` expires. Its owner renews it, not e2d. */
export class ClientCertificateWatch {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #poller: { readonly stop: () => void };
  #chain: readonly Certificate[] = [];

  constructor(path: string, clock: Clock) {
    this.#path = path;
    this.#clock = clock;
    const poll = () => this.refresh().then(() => checkIntervalMs);
    this.#poller = startPolling(poll, { clock, firstAfterMs: checkIntervalMs });
  }

  /** Keeps the last dates if the file is unreadable. The next connection reports that problem. */
  async refresh(): Promise<void> {
    this.#chain = await readPemText(this.#path)
      .then(readCertificates)
      .catch(() => this.#chain);
  }

  report(): readonly CertificateReport[] {
    const expiry = expiryOf(this.#chain, this.#clock.wallTime());
    const [leaf] = this.#chain;
    if (expiry === null || leaf === undefined) return [];
    const dates = { notAfter: expiry.notAfter.toISOString(), leftMs: expiry.leftMs };
    return [{ role: 'client', path: this.#path, subject: leaf.subject, ...dates }];
  }

  warnings(): readonly string[] {
    const expiry = expiryOf(this.#chain, this.#clock.wallTime());
    const advice = 'replace it and its key. e2d needs no restart';
    const warning = expiry && expiryWarning(this.#path, expiry, advice);
    return warning === null ? [] : [warning];
  }

  stop(): void {
    this.#poller.stop();
  }
}
