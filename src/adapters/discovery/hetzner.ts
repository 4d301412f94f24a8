import { z } from 'zod';
import type { FindPeers } from './find-peers.ts';
import { requestJson } from './request-json.ts';

const defaultBaseUrl = 'https://api.hetzner.cloud';

/**
 * A project may send 3,600 requests an hour, including those of other tools. At this interval, five
 * nodes use about a third of them.
 */
const intervalMs = 15_000;

const pageSchema = z.object({
  servers: z.array(
    z.object({
      private_net: z.array(z.object({ ip: z.string() })),
      public_net: z.object({ ipv4: z.object({ ip: z.string() }).nullable() }),
    }),
  ),
  meta: z.object({ pagination: z.object({ next_page: z.int().nullable() }) }),
});

/**
 * Finds the servers that match a label selector (`role=etcd,env=prod`). Returns their private
 * addresses, or the public address of a server without a private network.
 */
export function byServerLabels(
  selector: string,
  token: string | undefined,
  baseUrl: string = defaultBaseUrl,
): FindPeers {
  return async (signal) => {
    const found: string[] = [];
    for (let page: number | null = 1; page !== null;) {
      const query: URLSearchParams = new URLSearchParams({
        label_selector: selector,
        per_page: '50',
        page: `${page}`,
      });
      const { servers, meta }: z.infer<typeof pageSchema> = await requestJson(
        `${baseUrl}/v1/servers?${query}`,
        {
          service: 'Hetzner Cloud',
          schema: pageSchema,
          headers: { authorization: `Bearer ${token ?? ''}` },
          whenDenied: 'Set HCLOUD_TOKEN to a token that can read servers.',
          intervalMs,
          signal,
        },
      );
      for (const { private_net: privateNetworks, public_net: publicNetwork } of servers) {
        const [address = publicNetwork.ipv4?.ip] = privateNetworks.map(({ ip }) => ip);
        if (address !== undefined) found.push(address);
      }
      page = meta.pagination.next_page;
    }
    return found;
  };
}
