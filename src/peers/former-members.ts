import { isDeepStrictEqual } from 'node:util';
import type { FormerMember } from '../../machines/facts.ts';
import { startPolling } from '../clock/keep-looking.ts';
import { clientUrlAt, hostOf } from '../runtime/host-of.ts';
import type { NodeResources } from '../runtime/resources.ts';

/** Often enough that they learn of our cluster before theirs counts as one that stayed (S15). */
const lookEveryMs = 3_000;
const answersWithinMs = 1_000;

/**
 * Looks for the members of the cluster that this one was restored from. Gossip contacts an address
 * only if its etcd answers with the former member's id, because addresses may have been reused.
 */
export class FormerMembers {
  readonly #resources: Pick<NodeResources, 'clock' | 'config' | 'endpoints'>;
  readonly #onChanged: () => void;
  #former: readonly FormerMember[] = [];
  #looking: { readonly stop: () => void } | null = null;
  /** The hosts at which a former member answered in the last poll. */
  hosts: readonly string[] = [];

  constructor(
    resources: Pick<NodeResources, 'clock' | 'config' | 'endpoints'>,
    onChanged: () => void,
  ) {
    this.#resources = resources;
    this.#onChanged = onChanged;
  }

  follow(former: readonly FormerMember[]): void {
    if (isDeepStrictEqual(former, this.#former)) return;
    this.stop();
    this.#former = former;
    if (former.length === 0) return;
    const { clock } = this.#resources;
    this.#looking = startPolling((signal) => this.#look(signal), { clock, firstAfterMs: 0 });
  }

  stop(): void {
    this.#looking?.stop();
    this.#looking = null;
  }

  async #look(signal: AbortSignal): Promise<number> {
    const { endpoints, config } = this.#resources;
    const found = await Promise.all(
      this.#former.map(async ({ id, peerUrl }) => {
        const host = hostOf(peerUrl);
        const url = clientUrlAt(host, config.urls.clientAdvertise);
        if (url === config.urls.clientAdvertise) return [];
        const status = await endpoints
          .at(url)
          .status({ signal, timeoutMs: answersWithinMs })
          .catch(() => null);
        return status?.memberId === id ? [host] : [];
      }),
    );
    const hosts = found.flat();
    if (!signal.aborted && !isDeepStrictEqual(hosts, this.hosts)) {
      this.hosts = hosts;
      this.#onChanged();
    }
    return lookEveryMs;
  }
}
