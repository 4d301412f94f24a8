import type { Timers } from '../../../base/clock/clock.ts';

/**
 * The parts of the simulated world that the model of etcd needs: time, random numbers and the
 * network.
 */
export interface EtcdWorld {
  readonly clock: Timers;
  /** A number in [0, 1). */
  readonly random: { next(): number };
  /**
   * Checks whether one host (an IP address or a name) can reach another. Partitions may be one-way.
   * Call `EtcdModel.linksChanged` after any change to the result.
   */
  reaches(from: string, to: string): boolean;
  /** Checks whether a connection is established but fails in the TLS handshake. */
  distrusts?(from: string, to: string): boolean;
  /** The one-way latency of one message sent now. */
  latencyMs(from: string, to: string): number;
}

/** The host of a URL such as `http://10.0.0.1:2380`. */
export function hostOf(url: string): string {
  const host = hosts.get(url) ?? new URL(url).hostname;
  hosts.set(url, host);
  return host;
}

const hosts = new Map<string, string>();
