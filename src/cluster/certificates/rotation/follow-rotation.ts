import { isDeepStrictEqual } from 'node:util';
import { BehaviorSubject, type Observable } from 'rxjs';
import type { RotationWork } from '../../../../machines/certificates/facts.ts';
import {
  hasDroppedOutgoingCa,
  isDroppedCaBack,
  type RotationDemand,
  rotationDemand,
  rotationWork,
} from '../../../../machines/certificates/progress.ts';
import type { MemberId } from '../../../../machines/facts.ts';
import type { CallOptions, EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { readCertificates } from '../../../adapters/x509/read-certificates.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { pollUntilAborted } from '../../../base/clock/polling.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import type { Log } from '../../../base/log/create-log.ts';
import { applyRotationStep } from './apply-rotation-step.ts';
import { disk, type FileAccess, type NodeFiles, readCertificateFacts } from './node-files.ts';
import { readProgress } from './read-progress.ts';
import type { Rotation, RotationReport } from './rotation.ts';
import {
  readRotationReport,
  readRotationRequest,
  writeRotationReport,
} from './rotation-register.ts';

export interface RotationFollowerDeps {
  readonly files: NodeFiles;
  /** The local etcd. */
  readonly own: EtcdEndpoint;
  /** Returns the local member, or null while there is none. Checks are skipped then. */
  readonly member: () => { readonly id: MemberId; readonly name: string } | null;
  /** The CAs that the running etcd was started with, or null if unknown. */
  readonly trustOfEtcd: () => RotationReport['etcd'];
  /**
   * Makes e2d itself reload the CAs and certificates. It is awaited before reporting progress,
   * because other nodes may rely on the report immediately.
   */
  readonly reloadCertificates: () => Promise<void>;
  readonly clock: Pick<Clock, 'wallTime' | 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'info' | 'warn'>;
  readonly access?: FileAccess;
}

type RotationRequests = Awaited<ReturnType<typeof readRotationRequest>>;

const idlePollMs = 10_000;
const activePollMs = 1_500;
const timeoutMs = 2_000;

/**
 * A node's part in a CA rotation. It polls for a rotation and the work that it requires, and
 * reports this node's progress to the cluster. Each state is reported once, and again if the report
 * is deleted. The chart decides when the work is done. The owner starts and stops this object.
 */
export class RotationFollower {
  readonly #deps: RotationFollowerDeps;
  readonly #stop = new AbortController();
  readonly #demand$ = new BehaviorSubject<RotationDemand>(null);
  #queue: Promise<void> = Promise.resolve();
  #lastReport: Omit<RotationReport, 'reportedAt'> | null = null;
  #reportedBy: MemberId | null = null;
  /** The `finished` field of this node's report. */
  #finished: RotationReport['finished'];
  #problems: readonly string[] = [];
  #lastWarning = '';
  #hasWarnedRetiredCa = false;

  constructor(deps: RotationFollowerDeps) {
    this.#deps = deps;
  }

  /**
   * Emits the work that the rotation required of this node at the last poll, or null if there is no
   * rotation.
   */
  get demand$(): Observable<RotationDemand> {
    return this.#demand$;
  }

  /** Polls until `signal` aborts. */
  run(signal: AbortSignal): Promise<never> {
    const pollOnce = async () => {
      await this.#pollAndLogErrors(signal);
      return this.#demand$.value === null ? idlePollMs : activePollMs;
    };
    return pollUntilAborted(pollOnce, this.#deps.clock, signal);
  }

  stop(): void {
    this.#stop.abort();
  }

  /** Polls once and reports to the cluster. Rejects with an `EtcdError` if etcd is unavailable. */
  refresh(): Promise<void> {
    return this.#serialize(() => this.#poll());
  }

  async #poll(): Promise<void> {
    const localMember = this.#deps.member();
    if (localMember === null) return;
    const report = await readRotationReport(this.#deps.own, localMember.id, this.#bounds());
    if (localMember.id !== this.#reportedBy) this.#finished = report?.finished;
    // A client may have deleted the report, and a rotation needs one from every member.
    if (report === null) this.#lastReport = null;
    const requests = await readRotationRequest(this.#deps.own, this.#bounds());
    await this.#report(localMember, requests.rotation);
    this.#demand$.next(await this.#demand(requests));
  }

  /**
   * Does this work if it is still needed, and reports to the cluster. Rejects with
   * `E2D_ROTATION_OBSTRUCTED` if a file cannot be changed. The report includes that problem too.
   */
  follow(work: RotationWork): Promise<void> {
    return this.#serialize(() => this.#follow(work));
  }

  async #follow(work: RotationWork): Promise<void> {
    const { files, clock, log, access = disk } = this.#deps;
    const requests = await readRotationRequest(this.#deps.own, this.#bounds());
    const demand = await this.#demand(requests);
    if (requests.rotation !== null && demand?.work === work) {
      const { rotation, reissued } = requests;
      const request = { files, rotation, reissued, access, now: clock.wallTime() };
      const { changed, problems } = await applyRotationStep(work, request);
      this.#problems = problems;
      if (changed.length > 0) log.info({ files: changed }, stepMessages[work]);
    }
    const problems = this.#problems;
    await this.#poll();
    if (problems.length === 0) return;
    throw new E2dError(`The CA rotation is blocked. ${problems.join(' ')}`, {
      code: 'E2D_ROTATION_OBSTRUCTED',
    });
  }

  /**
   * Serializes operations. A poll during the work could report, for a later phase, a state that the
   * work then changes.
   */
  #serialize(operation: () => Promise<void>): Promise<void> {
    const result = this.#queue.then(operation);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  async #demand({ rotation, reissued }: RotationRequests): Promise<RotationDemand> {
    if (rotation === null) return null;
    const { files, trustOfEtcd, access = disk } = this.#deps;
    const { trusted, certificates } = await readCertificateFacts(files, access);
    const ownProgress = readProgress({ trusted, certificates, etcd: trustOfEtcd() }, rotation);
    const isInstallDue = rotationWork(rotation.phase, ownProgress) === 'take-certificates';
    const isReissued = ({ certificate }: (typeof certificates)[number]) =>
      readCertificates(certificate)
        .slice(0, 1)
        .some(({ fingerprint }) => reissued.has(fingerprint));
    const localState = {
      hasFinished: this.#finished === rotation.id,
      isReissued: isInstallDue && certificates.some(isReissued),
    };
    const isRetiredCaBack = isDroppedCaBack(rotation.phase, ownProgress, localState);
    if (isRetiredCaBack && !this.#hasWarnedRetiredCa)
      this.#deps.log.warn(retiredCaWarning(rotation, files));
    this.#hasWarnedRetiredCa = isRetiredCaBack;
    return rotationDemand(rotation.phase, ownProgress, localState);
  }

  async #report(
    localMember: { id: MemberId; name: string },
    rotation: Rotation | null,
  ): Promise<void> {
    const { own, files, trustOfEtcd, reloadCertificates, clock, access = disk } = this.#deps;
    const { problems: readProblems, ...facts } = await readCertificateFacts(files, access);
    if (rotation === null) this.#problems = [];
    const isFinished =
      rotation !== null &&
      hasDroppedOutgoingCa(rotation.phase, readProgress({ ...facts, etcd: null }, rotation));
    const finished = isFinished ? rotation.id : this.#finished;
    const report = {
      node: localMember.name,
      rotation: rotation && { id: rotation.id, phase: rotation.phase },
      etcd: trustOfEtcd(),
      ...facts,
      problems: [...readProblems, ...this.#problems],
      ...(finished === undefined ? {} : { finished }),
    };
    const isReported =
      localMember.id === this.#reportedBy && isDeepStrictEqual(report, this.#lastReport);
    if (isReported) return;
    await reloadCertificates();
    const reportedAt = clock.wallTime().toISOString();
    const writeRequest = { report: { ...report, reportedAt }, bounds: this.#bounds() };
    await writeRotationReport(own, localMember.id, writeRequest);
    this.#lastReport = report;
    this.#finished = finished;
    this.#reportedBy = localMember.id;
  }

  #bounds(): CallOptions {
    return { signal: this.#stop.signal, timeoutMs };
  }

  /**
   * Polls once and only logs a failure. The next poll retries, and the chart reports cluster
   * problems.
   */
  async #pollAndLogErrors(signal: AbortSignal): Promise<void> {
    try {
      await this.refresh();
      this.#lastWarning = '';
    } catch (error) {
      if (signal.aborted || this.#demand$.value === null) return;
      const message = textOf(error);
      if (message !== this.#lastWarning) {
        this.#deps.log.warn(`Cannot check the progress of the CA rotation: ${message}`);
      }
      this.#lastWarning = message;
    }
  }
}

function retiredCaWarning({ phase, ...rotation }: Rotation, { trusted }: NodeFiles): string {
  const retiredCa = phase === 'done' ? rotation.old : rotation.new;
  return (
    `The retired CA ${retiredCa.fingerprint} is back in ${trusted.join(' or ')}. Remove it, or ` +
    'anyone with a certificate from that CA can connect.'
  );
}

const stepMessages: Readonly<Record<RotationWork, string>> = {
  'trust-both': 'CA rotation: these files now contain both CAs.',
  'take-certificates': 'CA rotation: installed these certificates from the new CA.',
  'drop-old': 'CA rotation: removed the old CA from these files.',
  'drop-new': 'CA rotation aborted: removed the new CA from these files.',
};
