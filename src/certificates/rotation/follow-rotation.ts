import { isDeepStrictEqual } from 'node:util';
import { BehaviorSubject, type Observable } from 'rxjs';
import type { RotationWork } from '../../../machines/certificates/facts.ts';
import {
  hasDroppedOutgoingCa,
  isDroppedCaBack,
  type RotationDemand,
  rotationDemand,
  rotationWork,
} from '../../../machines/certificates/progress.ts';
import type { MemberId } from '../../../machines/facts.ts';
import type { Clock } from '../../clock/clock.ts';
import { pollUntilAborted } from '../../clock/keep-looking.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import type { CallOptions, EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import type { Rotation, RotationReport } from '../../etcd/pki/rotation.ts';
import {
  readRotationOrders,
  readRotationReport,
  writeRotationReport,
} from '../../etcd/pki/rotation-register.ts';
import type { Log } from '../../log/create-log.ts';
import { readCertificates } from '../../pki/read-certificates.ts';
import { doRotationWork } from './do-rotation-work.ts';
import { disk, type FileAccess, factsOf, type NodeFiles } from './node-files.ts';
import { readProgress } from './read-progress.ts';

export interface FollowParts {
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
  readonly takeUp: () => Promise<void>;
  readonly clock: Pick<Clock, 'wallTime' | 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'info' | 'warn'>;
  readonly access?: FileAccess;
}

type Orders = Awaited<ReturnType<typeof readRotationOrders>>;

const idleMs = 10_000;
const busyMs = 1_500;
const timeoutMs = 2_000;

/**
 * A node's part in a CA rotation. It polls for a rotation and the work that it requires, and
 * reports this node's progress to the cluster. Each state is reported once, and again if the report
 * is deleted. The chart decides when the work is done. The owner starts and stops this object.
 */
export class RotationFollower {
  readonly #parts: FollowParts;
  readonly #stop = new AbortController();
  readonly #demand$ = new BehaviorSubject<RotationDemand>(null);
  #before: Promise<void> = Promise.resolve();
  #told: Omit<RotationReport, 'reportedAt'> | null = null;
  #toldBy: MemberId | null = null;
  /** The `finished` field of this node's report. */
  #finished: RotationReport['finished'];
  #problems: readonly string[] = [];
  #warned = '';
  #isBackTold = false;

  constructor(parts: FollowParts) {
    this.#parts = parts;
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
    const look = async () => {
      await this.#lookSafely(signal);
      return this.#demand$.value === null ? idleMs : busyMs;
    };
    return pollUntilAborted(look, this.#parts.clock, signal);
  }

  stop(): void {
    this.#stop.abort();
  }

  /** Polls once and reports to the cluster. Rejects with an `EtcdFault` if etcd is unavailable. */
  look(): Promise<void> {
    return this.#alone(() => this.#look());
  }

  async #look(): Promise<void> {
    const me = this.#parts.member();
    if (me === null) return;
    const report = await readRotationReport(this.#parts.own, me.id, this.#bounds());
    if (me.id !== this.#toldBy) this.#finished = report?.finished;
    // A client may have deleted the report, and a rotation needs one from every member.
    if (report === null) this.#told = null;
    const orders = await readRotationOrders(this.#parts.own, this.#bounds());
    await this.#tell(me, orders.rotation);
    this.#demand$.next(await this.#demand(orders));
  }

  /**
   * Does this work if it is still needed, and reports to the cluster. Rejects with
   * `E2D_ROTATION_OBSTRUCTED` if a file cannot be changed. The report includes that problem too.
   */
  follow(work: RotationWork): Promise<void> {
    return this.#alone(() => this.#follow(work));
  }

  async #follow(work: RotationWork): Promise<void> {
    const { files, clock, log, access = disk } = this.#parts;
    const orders = await readRotationOrders(this.#parts.own, this.#bounds());
    const demand = await this.#demand(orders);
    if (orders.rotation !== null && demand?.work === work) {
      const { rotation, reissued } = orders;
      const request = { files, rotation, reissued, access, now: clock.wallTime() };
      const { changed, problems } = await doRotationWork(work, request);
      this.#problems = problems;
      if (changed.length > 0) log.info({ files: changed }, sentences[work]);
    }
    const problems = this.#problems;
    await this.#look();
    if (problems.length === 0) return;
    throw new E2dError(`The CA rotation is blocked. ${problems.join(' ')}`, {
      code: 'E2D_ROTATION_OBSTRUCTED',
    });
  }

  /**
   * Serializes operations. A poll during the work could report, for a later phase, a state that the
   * work then changes.
   */
  #alone(act: () => Promise<void>): Promise<void> {
    const turn = this.#before.then(act);
    this.#before = turn.catch(() => undefined);
    return turn;
  }

  async #demand({ rotation, reissued }: Orders): Promise<RotationDemand> {
    if (rotation === null) return null;
    const { files, trustOfEtcd, access = disk } = this.#parts;
    const { trusted, certificates } = await factsOf(files, access);
    const mine = readProgress({ trusted, certificates, etcd: trustOfEtcd() }, rotation);
    const isTakingDue = rotationWork(rotation.phase, mine) === 'take-certificates';
    const isReissued = ({ certificate }: (typeof certificates)[number]) =>
      readCertificates(certificate)
        .slice(0, 1)
        .some(({ fingerprint }) => reissued.has(fingerprint));
    const part = {
      hasFinished: this.#finished === rotation.id,
      isReissued: isTakingDue && certificates.some(isReissued),
    };
    const isBack = isDroppedCaBack(rotation.phase, mine, part);
    if (isBack && !this.#isBackTold) this.#parts.log.warn(retiredCaWarning(rotation, files));
    this.#isBackTold = isBack;
    return rotationDemand(rotation.phase, mine, part);
  }

  async #tell(me: { id: MemberId; name: string }, rotation: Rotation | null): Promise<void> {
    const { own, files, trustOfEtcd, takeUp, clock, access = disk } = this.#parts;
    const { problems: unread, ...facts } = await factsOf(files, access);
    if (rotation === null) this.#problems = [];
    const isFinished =
      rotation !== null &&
      hasDroppedOutgoingCa(rotation.phase, readProgress({ ...facts, etcd: null }, rotation));
    const finished = isFinished ? rotation.id : this.#finished;
    const report = {
      node: me.name,
      rotation: rotation && { id: rotation.id, phase: rotation.phase },
      etcd: trustOfEtcd(),
      ...facts,
      problems: [...unread, ...this.#problems],
      ...(finished === undefined ? {} : { finished }),
    };
    const isTold = me.id === this.#toldBy && isDeepStrictEqual(report, this.#told);
    if (isTold) return;
    await takeUp();
    const reportedAt = clock.wallTime().toISOString();
    const written = { report: { ...report, reportedAt }, bounds: this.#bounds() };
    await writeRotationReport(own, me.id, written);
    this.#told = report;
    this.#finished = finished;
    this.#toldBy = me.id;
  }

  #bounds(): CallOptions {
    return { signal: this.#stop.signal, timeoutMs };
  }

  /**
   * Polls once and only logs a failure. The next poll retries, and the chart reports cluster
   * problems.
   */
  async #lookSafely(signal: AbortSignal): Promise<void> {
    try {
      await this.look();
      this.#warned = '';
    } catch (problem) {
      if (signal.aborted || this.#demand$.value === null) return;
      const said = textOf(problem);
      if (said !== this.#warned) {
        this.#parts.log.warn(`Cannot check the progress of the CA rotation: ${said}`);
      }
      this.#warned = said;
    }
  }
}

function retiredCaWarning({ phase, ...rotation }: Rotation, { trusted }: NodeFiles): string {
  const gone = phase === 'done' ? rotation.old : rotation.new;
  return (
    `The retired CA ${gone.fingerprint} is back in ${trusted.join(' or ')}. Remove it, or ` +
    'anyone with a certificate from that CA can connect.'
  );
}

const sentences: Readonly<Record<RotationWork, string>> = {
  'trust-both': 'CA rotation: these files now contain both CAs.',
  'take-certificates': 'CA rotation: installed these certificates from the new CA.',
  'drop-old': 'CA rotation: removed the old CA from these files.',
  'drop-new': 'CA rotation aborted: removed the new CA from these files.',
};
