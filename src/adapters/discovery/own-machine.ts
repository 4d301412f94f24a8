import type { MachinePlacement } from '../../../machines/probe-facts.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import type { DiscoveryMethod } from '../../base/config/discovery.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';

/** Node startup waits for at most this many attempts. */
const attemptsAtStartup = 3;
const retryDelays = { firstMs: 1_000, longestMs: 60_000 };

interface OwnMachineDeps {
  readonly clock: Pick<Clock, 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'info' | 'warn'>;
}

interface WaitOptions {
  /** False for a node with data, which starts immediately and learns its machine id later. */
  readonly isAwaited: boolean;
  /** Stops the wait, but not the polling. */
  readonly signal: AbortSignal;
}

type QueryCloud = () => Promise<MachinePlacement>;

/**
 * Gets this machine's identity from the cloud that is used for discovery. The metadata service may
 * be slow on a new machine, so the node starts without it after a few attempts, and polling
 * continues until `stop` is called. Null if the discovery method provides no machine identity.
 */
export async function findOwnMachine(
  methods: readonly DiscoveryMethod[],
  { isAwaited, signal, ...deps }: OwnMachineDeps & WaitOptions,
  query: QueryCloud = queryAws,
): Promise<OwnMachine | null> {
  const isAws = methods.some(({ name }) => name === 'ec2-tags' || name === 'aws-autoscaling-group');
  if (!isAws) return null;
  const machine = new OwnMachine(query, deps);
  if (isAwaited && !signal.aborted) {
    await new Promise<void>((done) => {
      machine.onSettled = done;
      signal.addEventListener('abort', () => done(), { once: true });
    });
  }
  return machine;
}

async function queryAws(): Promise<MachinePlacement> {
  const { ownInstance } = await import('./aws.ts');
  return ownInstance();
}

/** This machine's identity in the cloud. The cloud is polled until it answers. */
export class OwnMachine {
  /** The machine's instance ID and zone, or `machineIsUnknown` until the cloud has answered. */
  place: MachinePlacement = { machineIsUnknown: true };
  /** Called when the cloud has answered, or after a few failed attempts. */
  onSettled: () => void = () => undefined;
  readonly stop: () => void;
  #lastError: string | null = null;
  #attempts = 0;
  readonly #query: QueryCloud;
  readonly #log: OwnMachineDeps['log'];

  constructor(query: QueryCloud, { clock, log }: OwnMachineDeps) {
    this.#query = query;
    this.#log = log;
    this.stop = startPolling(() => this.#poll(), { clock, firstAfterMs: 0 }).stop;
  }

  /** Polls once, and returns the delay before the next poll. */
  async #poll(): Promise<number> {
    try {
      const placement = await this.#query();
      if (placement.machine === undefined) throw new Error('the response has no instance ID');
      this.place = placement;
      if (this.#lastError !== null)
        this.#log.info(`The cloud provider identifies this machine as ${placement.machine}.`);
      this.#lastError = null;
      this.stop();
    } catch (error) {
      const problem = textOf(error);
      if (this.#lastError === null)
        this.#log.warn(
          `Cannot get this machine's instance ID from the cloud provider: ${problem}.`,
        );
      this.#lastError = problem;
    }
    this.#attempts += 1;
    if (this.#lastError === null || this.#attempts === attemptsAtStartup) this.onSettled();
    return Math.min(retryDelays.firstMs * 2 ** (this.#attempts - 1), retryDelays.longestMs);
  }

  warnings(): readonly string[] {
    if (this.#lastError === null) return [];
    return [
      `cannot get this machine's instance ID from the cloud provider (${this.#lastError}): if ` +
        'all machines are lost, their replacements will not restore the cluster automatically',
    ];
  }
}
