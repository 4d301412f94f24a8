/**
 * The timeout for one call. On a slow disk, a sync may first have to flush other processes' writes.
 */
export const fileCallTimeoutMs = 60_000;

/** One call for writing, and one for syncing and reading back. */
const maxConcurrentCalls = 2;

/** Rejects a call that timed out, and all other calls until that one returns. */
export class NoAnswer extends Error {
  constructor() {
    super(`its disk or share has not responded for ${fileCallTimeoutMs / 1_000} s`);
  }
}

interface QueuedCall {
  readonly begin: () => void;
  readonly refuse: (reason: NoAnswer) => void;
  /** True for a call that must still be made once the file system responds again. */
  readonly mustRun: boolean;
}

/**
 * S19: limits calls to a file system that may hang. If the server of a network share is down, a
 * call blocks instead of failing. It then holds one of the four threads that Node uses for all file
 * I/O, including the local disk. So only a few calls run at once, and none starts while one is
 * overdue.
 */
export class FileCallLimiter {
  #queue: readonly QueuedCall[] = [];
  #running = 0;
  #overdue = 0;

  /**
   * Makes a call as soon as a slot is free. Rejects with the call's error or with `NoAnswer`.
   * `onLate` receives a result that arrives after the timeout.
   */
  make<T>(call: () => Promise<T>, onLate?: (result: T) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      const begin = () => this.#start(call, { resolve, refuse: reject, onLate });
      this.#enqueue({ begin, refuse: reject, mustRun: false });
    });
  }

  /**
   * Like `make`, for a call that releases a resource. Even after `NoAnswer`, it is still made
   * later.
   */
  runEventually(call: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      const begin = () => this.#start(call, { resolve, refuse: reject });
      this.#enqueue({ begin, refuse: reject, mustRun: true });
    });
  }

  #enqueue(queued: QueuedCall): void {
    this.#queue = [...this.#queue, queued];
    if (this.#overdue > 0) this.#rejectQueued();
    else this.#startNext();
  }

  #start<T>(call: () => Promise<T>, { resolve, refuse, onLate }: CallHandlers<T>): void {
    this.#running += 1;
    let isOverdue = false;
    const timer = setTimeout(() => {
      isOverdue = true;
      this.#overdue += 1;
      refuse(new NoAnswer());
      this.#rejectQueued();
    }, fileCallTimeoutMs);
    const release = () => {
      clearTimeout(timer);
      this.#running -= 1;
      if (isOverdue) this.#overdue -= 1;
      this.#startNext();
    };
    call()
      .finally(release)
      .then((result) => (isOverdue ? onLate?.(result) : resolve(result)), refuse);
  }

  #startNext(): void {
    while (this.#overdue === 0 && this.#running < maxConcurrentCalls) {
      const [next, ...others] = this.#queue;
      if (next === undefined) return;
      this.#queue = others;
      next.begin();
    }
  }

  #rejectQueued(): void {
    for (const { refuse } of this.#queue) refuse(new NoAnswer());
    this.#queue = this.#queue.filter(({ mustRun }) => mustRun);
  }
}

interface CallHandlers<T> {
  readonly resolve: (result: T) => void;
  readonly refuse: (reason: unknown) => void;
  readonly onLate?: ((result: T) => void) | undefined;
}
