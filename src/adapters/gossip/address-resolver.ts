import { lookup } from 'node:dns/promises';
import { canonicalIp, parseHostPort, type SocketAddress } from './address.ts';
import type { Problems } from './problems.ts';

/**
 * Returns all addresses of a host name, as IP texts. Rejects, or returns none, when the name has no
 * address now.
 */
export type ResolveHost = (host: string) => Promise<readonly string[]>;

export const systemResolveHost: ResolveHost = async (host) => {
  const found = await lookup(host, { all: true });
  return found.map(({ address }) => address);
};

/** Resolves configured addresses to socket addresses. It does not cache, because DNS can change. */
export class AddressResolver {
  readonly #resolveHost: ResolveHost;
  readonly #defaultPort: number;
  readonly #problems: Problems;

  constructor(options: {
    readonly resolveHost: ResolveHost;
    readonly defaultPort: number;
    readonly problems: Problems;
  }) {
    this.#resolveHost = options.resolveHost;
    this.#defaultPort = options.defaultPort;
    this.#problems = options.problems;
  }

  /**
   * Returns the addresses to dial. When there are none now, reports the reason and returns an empty
   * list. Never rejects.
   */
  async resolve(text: string): Promise<SocketAddress[]> {
    const target = parseHostPort(text, this.#defaultPort);
    if (target === undefined) {
      return this.#unresolved(text, 'it is not in the form host:port');
    }
    const literal = canonicalIp(target.host);
    if (literal !== undefined) return [{ addr: literal, port: target.port }];
    try {
      const found = await this.#resolveHost(target.host);
      if (found.length === 0)
        return this.#unresolved(text, 'the name does not resolve to an address');
      this.#problems.clear('unresolvedAddress', text);
      const unique = new Set(found.map((addr) => canonicalIp(addr) ?? addr));
      return [...unique].map((addr) => ({ addr, port: target.port }));
    } catch (error) {
      return this.#unresolved(text, error instanceof Error ? error.message : String(error));
    }
  }

  #unresolved(text: string, reason: string): SocketAddress[] {
    this.#problems.report(
      'unresolvedAddress',
      text,
      `cannot resolve gossip address ${text}: ${reason}`,
    );
    return [];
  }
}
