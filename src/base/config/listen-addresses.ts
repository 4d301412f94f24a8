import { type Address, parseAddress } from './address.ts';
import type { Kind } from './kinds.ts';

/** One of etcd's listeners as a user writes it. Without a scheme, it follows the TLS options. */
export type ListenAddress =
  (Address & { readonly scheme: 'http' | 'https' | null }) | { readonly socketUrl: string };

/** Accepts everything that etcd's `--listen-client-urls` does, and plain addresses too. */
export const listenAddresses: Kind<readonly ListenAddress[]> = {
  allowed:
    'addresses or URLs separated by commas, such as 0.0.0.0, 10.0.0.5:2379, ' +
    'http://127.0.0.1:2379 or unix:///run/etcd.sock',
  placeholder: 'ADDR,...',
  parse: (given) => {
    const parsed = given.split(',').map((text) => parseListenAddress(text.trim()));
    return parsed.every((one) => one !== undefined) ? parsed : undefined;
  },
  joinedBy: ',',
};

function parseListenAddress(text: string): ListenAddress | undefined {
  if (/^unixs?:(?!\d+$)\P{Cc}+$/u.test(text)) return { socketUrl: text };
  const address = parseAddress(text);
  const schemes = ['http', 'https'] as const;
  const scheme = schemes.find((one) => text.toLowerCase().startsWith(`${one}://`)) ?? null;
  return address && { ...address, scheme };
}
