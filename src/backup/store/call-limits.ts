/**
 * The longest time that one call may take: on a slow disk, a sync may first have to write what
 * others have left in memory.
 */
export const answerWithinMs = 60_000;

/** The most calls at once: one that writes, and one that syncs and reads back what was written. */
const callsAtOnce = 2;

/** The rejection of a call that is overdue, and of all others until it has come back. */
export class NoAnswer extends Error {
  constructor() {
    super(`its disk or share has left a call without an answer for ${answerWithinMs / 1_000} s`);
  }
}

interface Waiting {
  readonly begin: () => void;
  readonly refuse: (reason: NoAnswer) => void;
  /** True for a call that is made in any case, once there are answers again. */
  readonly isOwed: boolean;
}

/**
 * S19: limits the calls on a file system that may hang. On a network share whose server is away, a
 * call does not fail: it blocks, and with it one of the four threads that Node has for all files,
 * those of the node's own disk included. So few calls are made at once, and none while one is
 * overdue.
 */
export class CallLimits {
  #waiting: readonly Waiting[] = [];
  #running = 0;
  #overdue = 0;

  /**
   * Makes a call as soon as there is room for it. Rejects as the call does, or with `NoAnswer`;
   * `onLate` gets the result that comes after that.
   */
  make<T>(call: () => Promise<T>, onLate?: (result: T) => void): Promise<T> {
    return new Promise((resolve, refuse) => {
      const begin = () => this.#begin(call, { resolve, refuse, onLate });
      this.#enter({ begin, refuse, isOwed: false });
    });
  }

  /** As `make`, for a call that releases something: after `NoAnswer` it is still made, later. */
  owe(call: () => Promise<void>): Promise<void> {
    return new Promise((resolve, refuse) => {
      const begin = () => this.#begin(call, { resolve, refuse });
      this.#enter({ begin, refuse, isOwed: true });
    });
  }

  #enter(one: Waiting): void {
    this.#waiting = [...this.#waiting, one];
    if (this.#overdue > 0) this.#refuseWaiting();
    else this.#beginNext();
  }

  #begin<T>(call: () => Promise<T>, { resolve, refuse, onLate }: Outcome<T>): void {
    this.#running += 1;
    let isOverdue = false;
    const timer = setTimeout(() => {
      isOverdue = true;
      this.#overdue += 1;
      refuse(new NoAnswer());
      this.#refuseWaiting();
    }, answerWithinMs);
    const end = () => {
      clearTimeout(timer);
      this.#running -= 1;
      if (isOverdue) this.#overdue -= 1;
      this.#beginNext();
    };
    call()
      .finally(end)
      .then((result) => (isOverdue ? onLate?.(result) : resolve(result)), refuse);
  }

  #beginNext(): void {
    while (this.#overdue === 0 && this.#running < callsAtOnce) {
      const [next, ...others] = this.#waiting;
      if (next === undefined) return;
      this.#waiting = others;
      next.begin();
    }
  }

  #refuseWaiting(): void {
    for (const { refuse } of this.#waiting) refuse(new NoAnswer());
    this.#waiting = this.#waiting.filter(({ isOwed }) => isOwed);
  }
}

interface Outcome<T> {
  readonly resolve: (result: T) => void;
  readonly refuse: (reason: unknown) => void;
  readonly onLate?: ((result: T) => void) | undefined;
}
