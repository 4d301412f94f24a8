import { memoize } from '../../../../machines/plain-data.ts';
import type { LeaseId } from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { Calls } from './endpoint.ts';
import type { AcknowledgedWrite } from './events.ts';
import type { RaftGroup } from './group.ts';
import type { RaftMember } from './member.ts';
import type { SimulatedProcess } from './process.ts';
import type { Answer, RequestHandler, RequestOptions } from './requests.ts';
import { type EtcdWorld, hostOf } from './world.ts';

type Answerer = Pick<AcknowledgedWrite, 'clusterId' | 'isAfterSkippedWrites'>;

/** A listening etcd process. `member` and `group` are null until it has started up. */
export interface Listener {
  readonly process: SimulatedProcess;
  readonly member: RaftMember | null;
  readonly group: RaftGroup | null;
}

export interface CallerOptions {
  readonly world: EtcdWorld;
  readonly fromHost: string;
  readonly url: string;
  readonly listenerAt: (clientUrl: string) => Listener | null;
  readonly nextLeaseId: () => LeaseId;
  readonly onAcknowledged: (writes: readonly AcknowledgedWrite[]) => void;
}

const defaultTimeoutMs = 2_000;

// Errors are reused, because a stack trace costs more than the rest of a call.
const cancelled = new EtcdError('aborted', 'The request was cancelled.');
const timedOut = new EtcdError('deadline', 'The request timed out.');
const refused = new EtcdError('unavailable', 'The connection was refused.');
const errorsByUrl = memoize((_: EtcdError) => new Map<string, EtcdError>());

/** One client's connection to one member's client URL. */
export class Caller implements Calls {
  readonly url: string;
  readonly nextLeaseId: () => LeaseId;
  readonly #options: CallerOptions;
  readonly #host: string;
  readonly #inFlight = new Set<Call<unknown>>();
  #closed = false;

  constructor(options: CallerOptions) {
    this.#options = options;
    this.#host = hostOf(options.url);
    this.url = options.url;
    this.nextLeaseId = options.nextLeaseId;
  }

  readonly call = <T>(handler: RequestHandler<T>, options: RequestOptions = {}): Promise<T> => {
    return new Promise((resolve, reject) => {
      const { world, fromHost, url, listenerAt, onAcknowledged } = this.#options;
      const host = this.#host;
      const input = { world, fromHost, url, listenerAt, onAcknowledged, host, handler, options };
      const call = new Call<T>(input);
      const untypedCall = call as Call<unknown>;
      this.#inFlight.add(untypedCall);
      call.settle = (outcome) => {
        this.#inFlight.delete(untypedCall);
        if (outcome instanceof EtcdError) reject(outcome);
        else resolve(outcome.value);
      };
      if (this.#closed || options.signal?.aborted) call.abort();
      else call.send();
    });
  };

  readonly close = (): void => {
    this.#closed = true;
    for (const call of [...this.#inFlight]) call.abort();
  };
}

type CallInput<T> = Omit<CallerOptions, 'nextLeaseId'> & {
  readonly host: string;
  /** The member's handler for this call. */
  readonly handler: RequestHandler<T>;
  readonly options: RequestOptions;
};

/** One call in flight: to the member, through its request handler, and back. */
class Call<T> {
  settle: (outcome: Answer<T> | EtcdError) => void = () => undefined;
  readonly #input: CallInput<T>;
  #deadlineMs: number;
  #timer: unknown;
  #isFinished = false;
  #removeExitListener: () => void = () => undefined;
  readonly #onAbort = () => this.abort();

  constructor(input: CallInput<T>) {
    this.#input = input;
    const { timeoutMs = defaultTimeoutMs } = input.options;
    this.#deadlineMs = input.world.clock.nowMs() + timeoutMs;
  }

  send(): void {
    const { world, fromHost, host, options } = this.#input;
    options.signal?.addEventListener('abort', this.#onAbort);
    if (world.distrusts?.(fromHost, host)) {
      const error = new EtcdError('unavailable', 'unable to verify the first certificate');
      this.#scheduleStep(2 * world.latencyMs(fromHost, host), () => this.#finish(error));
    } else if (!world.reaches(fromHost, host)) this.#loseMessage();
    else this.#scheduleStep(world.latencyMs(fromHost, host), () => this.#arrive());
  }

  abort(): void {
    this.#finish(cancelled);
  }

  /** Runs the next step of the call after a delay, unless the deadline comes first. */
  #scheduleStep(delayMs: number, step: () => void): void {
    const { clock } = this.#input.world;
    if (clock.nowMs() + delayMs >= this.#deadlineMs) return void this.#armDeadline();
    clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => {
      if (!this.#isFinished) step();
    }, delayMs);
  }

  /** Fails the call at its deadline, unless it finishes earlier. */
  #armDeadline(): void {
    const { clock } = this.#input.world;
    clock.clearTimeout(this.#timer);
    const fail = () => this.#finish(timedOut);
    this.#timer = clock.setTimeout(fail, Math.max(0, this.#deadlineMs - clock.nowMs()));
  }

  #loseMessage(): void {
    const { world, options } = this.#input;
    const noticedAtMs = world.clock.nowMs() + (options.keepAliveMs ?? Number.POSITIVE_INFINITY);
    this.#deadlineMs = Math.min(this.#deadlineMs, noticedAtMs);
    this.#armDeadline();
  }

  #arrive(): void {
    const { world, fromHost, host, url, listenerAt, handler } = this.#input;
    if (!world.reaches(fromHost, host)) return void this.#loseMessage();
    const listener = listenerAt(url);
    if (listener === null) return void this.#replyRefused();
    this.#armDeadline();
    this.#removeExitListener = listener.process.addExitListener(() => this.#replyRefused());
    listener.process.accept(() => {
      const { member, group } = listener;
      // A request that has arrived is processed even if its caller has timed out.
      if (member === null || group === null) return;
      handler(group, member, (answer) => this.#onAnswer(member, answer));
    });
  }

  /** The connection is refused or closed. */
  #replyRefused(): void {
    this.#sendReply(0, refused);
  }

  #onAnswer({ clusterId, machine }: RaftMember, answer: Answer<T> | EtcdError): void {
    this.#removeExitListener();
    const by = { clusterId, ...(machine.hasSkippedWrites && { isAfterSkippedWrites: true }) };
    this.#sendReply(answer instanceof EtcdError ? 0 : (answer.laterMs ?? 0), answer, by);
  }

  #sendReply(
    afterMs: number,
    answer: Answer<T> | EtcdError,
    by: Answerer = { clusterId: '' },
  ): void {
    if (this.#isFinished) return;
    const { world, fromHost, host } = this.#input;
    this.#scheduleStep(afterMs + world.latencyMs(host, fromHost), () => {
      if (!world.reaches(host, fromHost)) return void this.#loseMessage();
      this.#acknowledge(answer, by);
      this.#finish(answer);
    });
  }

  #acknowledge(answer: Answer<T> | EtcdError, by: Answerer): void {
    if (answer instanceof EtcdError || !answer.written?.length) return;
    const { world, onAcknowledged } = this.#input;
    const revision = String(answer.revision ?? 0);
    const atMs = world.clock.nowMs();
    onAcknowledged(answer.written.map((write) => ({ ...by, revision, ...write, atMs })));
  }

  #finish(outcome: Answer<T> | EtcdError): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    const { world, options, url } = this.#input;
    world.clock.clearTimeout(this.#timer);
    options.signal?.removeEventListener('abort', this.#onAbort);
    this.#removeExitListener();
    this.settle(outcome instanceof EtcdError ? withUrl(outcome, url) : outcome);
  }
}

function withUrl(cause: EtcdError, url: string): EtcdError {
  const errors = errorsByUrl(cause);
  const error = errors.get(url) ?? new EtcdError(cause.code, `${url}: ${cause.message}`);
  errors.set(url, error);
  return error;
}
