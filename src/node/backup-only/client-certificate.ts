import type { CertificateReport } from '../../../machines/status-report.ts';
import { expiryOf, expiryReports, expiryWarning } from '../../adapters/x509/expiry.ts';
import { type Certificate, readCertificates } from '../../adapters/x509/read-certificates.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { readPemText } from '../../base/files/pem-file.ts';

const checkIntervalMs = 10_000;

/** Tracks when the client certificate of `e2d backup` expires. Its owner renews it, not e2d. */
export class ClientCertificateWatch {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #poller: { readonly stop: () => void };
  #chain: readonly Certificate[] = [];
  #problem: string | null = null;

  constructor(path: string, clock: Clock) {
    this.#path = path;
    this.#clock = clock;
    const poll = () => this.refresh().then(() => checkIntervalMs);
    this.#poller = startPolling(poll, { clock, firstAfterMs: checkIntervalMs });
  }

  /** Keeps the last dates if the file is unusable, because the open connection still has them. */
  async refresh(): Promise<void> {
    try {
      const chain = readCertificates(await readPemText(this.#path));
      if (chain.length === 0) throw new Error('the file has none');
      [this.#chain, this.#problem] = [chain, null];
    } catch (cause) {
      this.#problem = `cannot read the certificate ${this.#path} (${textOf(cause)})`;
    }
  }

  report(): readonly CertificateReport[] {
    const file = { role: 'client', path: this.#path, certificates: this.#chain };
    return expiryReports([file], this.#clock.wallTime());
  }

  warnings(): readonly string[] {
    const expiry = expiryOf(this.#chain, this.#clock.wallTime());
    const advice = 'replace it and its key. e2d needs no restart';
    const warning = expiry && expiryWarning(this.#path, expiry, advice);
    return [this.#problem, warning].filter((one) => one !== null);
  }

  stop(): void {
    this.#poller.stop();
  }
}
