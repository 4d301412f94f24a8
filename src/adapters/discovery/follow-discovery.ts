import { machine, option, outsideHelm } from '../../../machines/advice/wording.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { hostPort, parseAddress } from '../../base/config/address.ts';
import type { DiscoveryMethod } from '../../base/config/discovery.ts';
import { textWithRemedy } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';
import type { FindPeers } from './find-peers.ts';
import { type DiscoveryAccess, finderOf } from './finder.ts';

const pollDelays = { whileMissingMs: 5_000, afterFailureMs: 60_000, otherwiseMs: 60_000 };

/** The inputs and dependencies of `followDiscovery`. */
export interface DiscoveryDeps {
  readonly methods: readonly DiscoveryMethod[];
  readonly access: DiscoveryAccess;
  /** Answers in place of the real sources, in the simulation. */
  readonly find?: FindPeers;
  /** The gossip port for addresses that have no port. */
  readonly port: number;
  /** Returns the addresses that this machine has now. */
  readonly ownAddresses: () => readonly string[];
  /** Returns true if all expected peers are known. */
  readonly isComplete: () => boolean;
  /** Receives the current list of addresses (`host:port`). */
  readonly onFound: (addresses: readonly string[]) => void;
  readonly clock: Pick<Clock, 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'info' | 'warn'>;
}

export interface DiscoveryWatch {
  warnings(): readonly string[];
  /** Returns a message for each source that has failed or has not answered yet. */
  unanswered(): readonly string[];
  readonly stop: () => void;
}

/**
 * Polls each source for peers: often while some are missing, and less often afterwards, to find
 * replaced machines. A source that fails keeps its last addresses (S1).
 */
export function followDiscovery(deps: DiscoveryDeps): DiscoveryWatch {
  const sources = deps.methods.map((method) => new Source(method, deps));
  const watches = sources.map((source) =>
    startPolling(
      async (signal) => {
        const delayMs = await source.poll(signal);
        deps.onFound([...new Set(sources.flatMap(({ found }) => found))]);
        return delayMs;
      },
      { clock: deps.clock, firstAfterMs: 0 },
    ),
  );
  return {
    warnings: () =>
      sources.flatMap(({ problem, addressWarning }) => problem ?? addressWarning ?? []),
    unanswered: () => sources.flatMap(({ problem, pending }) => problem ?? pending ?? []),
    stop: () => {
      for (const { stop } of watches) stop();
    },
  };
}

class Source {
  found: readonly string[] = [];
  /** Why the latest poll failed. */
  problem: string | null = null;
  /** The message to show until the first poll has succeeded. */
  pending: string | null;
  /** A warning that the source lists this machine under an address that it does not advertise. */
  addressWarning: string | null = null;
  /** The last logged result. Null before the first answer and after a failure. */
  #lastLogged: string | null = null;
  #failures = 0;
  #find: FindPeers | null = null;
  readonly #method: DiscoveryMethod;
  readonly #deps: DiscoveryDeps;

  constructor(method: DiscoveryMethod, deps: DiscoveryDeps) {
    this.#method = method;
    this.pending = say`${option('peer-discovery')} ${method.name} has not returned a result yet`;
    this.#deps = deps;
  }

  /** Polls once, and returns the delay before the next poll. */
  async poll(signal: AbortSignal): Promise<number> {
    const { access, isComplete, log } = this.#deps;
    const { name } = this.#method;
    try {
      this.#find ??= this.#deps.find ?? (await finderOf(this.#method, access));
      const found = (await this.#find(signal))
        .map((one, index) => this.#withPort(one, index))
        .sort();
      const summary = `${name} found ${found.length === 0 ? 'no peers' : found.join(', ')}.`;
      if (summary !== this.#lastLogged) log.info(summary);
      this.#lastLogged = summary;
      this.found = found;
      this.problem = null;
      this.pending = null;
      this.#checkOwnAddress(found);
      this.#failures = 0;
      return isComplete() ? pollDelays.otherwiseMs : pollDelays.whileMissingMs;
    } catch (error) {
      signal.throwIfAborted();
      const problem = say`${option('peer-discovery')} ${name} failed: ${textWithRemedy(error)}`;
      if (problem !== this.problem) log.warn(problem);
      this.problem = problem;
      this.#lastLogged = null;
      this.#failures += 1;
      return Math.min(
        pollDelays.whileMissingMs * 2 ** (this.#failures - 1),
        pollDelays.afterFailureMs,
      );
    }
  }

  /** Warns if the source lists this machine under an address other than its gossip address. */
  #checkOwnAddress(found: readonly string[]): void {
    const { access, ownAddresses, log } = this.#deps;
    const hosts = found.map((one) => parseAddress(one)?.host);
    const advertisedHost = parseAddress(access.own)?.host;
    const listedAddress = hosts.includes(advertisedHost)
      ? undefined
      : ownAddresses().find((one) => hosts.includes(one));
    const addressWarning =
      listedAddress === undefined
        ? null
        : say`${this.#method.name} lists this ${machine} as ${listedAddress}, but the node advertises ` +
          say`${advertisedHost ?? access.own}${outsideHelm(': set the correct address with --host')}`;
    if (addressWarning !== null && addressWarning !== this.addressWarning)
      log.warn(`${addressWarning}.`);
    this.addressWarning = addressWarning;
  }

  /** An invalid address may contain a secret, so the error does not quote it (S20). */
  #withPort(address: string, index: number): string {
    const { host, port } = parseAddress(address) ?? {};
    if (!host) throw new Error(`result ${index + 1} is not a valid address`);
    return hostPort(host, port ?? this.#deps.port);
  }
}
