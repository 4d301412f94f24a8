import { distinctUntilChanged, interval, map, type Observable, startWith } from 'rxjs';
import type { CertificateReading, RotationWork } from '../../../../machines/certificates/facts.ts';
import {
  isUnderWay,
  type RotationPhase,
  type RotationProgress,
  rotationWork,
} from '../../../../machines/certificates/progress.ts';
import type { Member } from '../../../../machines/facts.ts';
import type { TrustReport } from '../../../../machines/membership/refuse-restart.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { pollUntilAborted } from '../../../base/clock/polling.ts';
import { hostOf } from '../../../base/config/host-of.ts';
import type { CertificateManager, OwnMember } from '../../../cluster/certificates/host.ts';
import type { E2dProcess, Machine } from '../machine.ts';
import { schedulerOn } from '../time-scheduler.ts';
import { readPhase, writeReport } from './rotation-register.ts';
import { accepts, type CertificateFiles } from './trust.ts';

const readingIntervalMs = 1_000;
const pollIntervalMs = { idle: 10_000, busy: 1_500 };
const timeoutMs = 2_000;
/**
 * During a rotation, an unchanged report is written again after this many checks. A client may have
 * deleted it, and the rotation waits for a report from every member.
 */
const republishAfterChecks = 20;

/** The dependencies of `SimulatedCertificates`. */
export interface SimulatedCertificatesDeps {
  readonly e2dProcess: E2dProcess;
  /** Changes the machine's files. Rejects if the disk write fails. */
  readonly write: <T>(action: (machine: Machine) => T) => Promise<T>;
}

const filesAfterWork: Readonly<Record<RotationWork, Partial<CertificateFiles>>> = {
  'trust-both': { trusted: 'both' },
  'take-certificates': { issuer: 'new' },
  'drop-old': { trusted: 'new' },
  'drop-new': { trusted: 'old' },
};

/**
 * The certificate manager of one e2d process. It signs nothing, and only marks files as belonging
 * to the old or the new CA.
 */
export class SimulatedCertificates implements CertificateManager {
  readonly #deps: SimulatedCertificatesDeps;
  /** The CA rotation phase last read from etcd, or null if none is known. */
  #phase: RotationPhase | null = null;

  constructor(deps: SimulatedCertificatesDeps) {
    this.#deps = deps;
  }

  readings$(): Observable<CertificateReading> {
    return interval(readingIntervalMs, schedulerOn(this.#deps.e2dProcess.time)).pipe(
      startWith(0),
      map(() => this.#reading()),
      distinctUntilChanged((a, b) => JSON.stringify(a) === JSON.stringify(b)),
    );
  }

  publish({ id }: OwnMember, signal: AbortSignal): Promise<never> {
    let lastPublished = '';
    let pollsSincePublish = 0;
    const poll = async () => {
      await this.#withLocalEndpoint(async (localEndpoint) => {
        this.#phase = await readPhase(localEndpoint, { signal, timeoutMs });
        const report = { phase: this.#phase, progress: this.#progress() };
        pollsSincePublish += 1;
        const isDue = this.#isRotating && pollsSincePublish >= republishAfterChecks;
        if (JSON.stringify(report) === lastPublished && !isDue) return;
        const bounds = { signal, timeoutMs };
        await this.#deps.e2dProcess.reach(
          () => writeReport(localEndpoint, id, { report, bounds }),
          true,
        );
        lastPublished = JSON.stringify(report);
        pollsSincePublish = 0;
      }).catch(() => undefined);
      return this.#isRotating ? pollIntervalMs.busy : pollIntervalMs.idle;
    };
    return pollUntilAborted(poll, this.#deps.e2dProcess.time, signal);
  }

  /** Does nothing, because certificates outlast any simulation run. */
  async renew(): Promise<void> {}

  async follow(work: RotationWork): Promise<void> {
    this.#phase = await this.#withLocalEndpoint((localEndpoint) =>
      readPhase(localEndpoint, { timeoutMs }),
    );
    if (this.#phase === null || rotationWork(this.#phase, this.#progress()) !== work) return;
    await this.#deps.write((machine) => {
      machine.certificates = { ...machine.certificates, ...filesAfterWork[work] };
    });
  }

  /** Like the real manager, refuses unless the current files trust every member's certificate. */
  async examineTrust(members: readonly Member[]): Promise<TrustReport> {
    const { machine } = this.#deps.e2dProcess;
    const { trusted } = machine.certificates;
    const untrustedMember = members.find(({ peerUrls }) =>
      peerUrls.some((url) => {
        const issuer = machine.world.issuerAt(hostOf(url));
        return issuer === null || !accepts(trusted, issuer);
      }),
    );
    const message = `the certificate of member ${untrustedMember?.id} would be rejected`;
    return {
      refusal: untrustedMember ? { rule: 'S14', sentence: message } : null,
      newlyTrusted: [],
    };
  }

  #reading(): CertificateReading {
    const { trusted, inEtcd } = this.#deps.e2dProcess.machine.certificates;
    const rotation =
      this.#phase !== null && this.#isRotating
        ? { work: rotationWork(this.#phase, this.#progress()) }
        : null;
    return { due: [], rotation, inFiles: trusted, inEtcd };
  }

  get #isRotating(): boolean {
    return this.#phase !== null && isUnderWay(this.#phase);
  }

  #progress(): RotationProgress {
    const { certificates, etcd } = this.#deps.e2dProcess.machine;
    const { trusted, issuer, inEtcd } = certificates;
    const isRunning = etcd?.isRunning === true;
    return { files: [trusted], etcd: isRunning ? [inEtcd] : null, certificates: [issuer] };
  }

  async #withLocalEndpoint<T>(call: (localEndpoint: EtcdEndpoint) => Promise<T>): Promise<T> {
    const { e2dProcess } = this.#deps;
    const { world, address, config } = e2dProcess.machine;
    const localEndpoint = world.etcd.endpoint(address, config.urls.clientAdvertise);
    return e2dProcess.reach(() => call(localEndpoint), false).finally(() => localEndpoint.close());
  }
}
