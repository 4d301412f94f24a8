import { z } from 'zod';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { FindPeers } from './find-peers.ts';
import { requestJson } from './request-json.ts';

/** The base URLs of the droplet metadata service and the API. */
export interface DigitalOceanUrls {
  readonly metadata: string;
  readonly api: string;
}

/** If no tag is given, discovery uses this droplet's tags that start with this prefix. */
const defaultTagPrefix = 'e2d';

/** A token may send 5,000 requests an hour. At this interval, five nodes use about a third. */
const intervalMs = 10_000;

const dropletSchema = z.object({ tags: z.array(z.string()).optional() });

const pageSchema = z.object({
  droplets: z.array(
    z.object({
      tags: z.array(z.string()),
      networks: z.object({ v4: z.array(z.object({ ip_address: z.string(), type: z.string() })) }),
    }),
  ),
  links: z.object({ pages: z.object({ next: z.string().optional() }).optional() }).optional(),
});

/**
 * Finds the private addresses of the droplets that have all of these tags: `tag,...`. Without tags,
 * it uses this droplet's tags that start with `e2d`, as the original e2d did.
 */
export function byDropletTags(
  argument: string,
  token: string | null,
  { metadata, api }: DigitalOceanUrls,
): FindPeers {
  return async (signal) => {
    const [firstTag = '', ...otherTags] =
      argument === '' ? await ownTags(metadata, signal) : argument.split(',');
    const found: string[] = [];
    const query = `/v2/droplets?per_page=200&tag_name=${encodeURIComponent(firstTag)}`;
    for (let url: string | undefined = `${api}${query}`; url !== undefined;) {
      const page = await fetchPage(url, token, signal);
      const matching = page.droplets.filter(({ tags }) =>
        otherTags.every((tag) => tags.includes(tag)),
      );
      found.push(
        ...matching
          .flatMap(({ networks }) => networks.v4)
          .filter(({ type }) => type === 'private')
          .map((network) => network.ip_address),
      );
      url = page.links?.pages?.next;
    }
    return found;
  };
}

async function ownTags(metadata: string, signal: AbortSignal): Promise<readonly string[]> {
  const { tags = [] } = await requestJson(`${metadata}/metadata/v1.json`, {
    service: 'The DigitalOcean metadata service',
    schema: dropletSchema,
    headers: {},
    whenDenied: 'Specify a tag with --peer-discovery do-tags:TAG.',
    signal,
  });
  const e2dTags = tags.filter((tag) => tag.startsWith(defaultTagPrefix));
  // Without a tag the API would list all droplets of the account.
  if (e2dTags.length > 0) return e2dTags;
  throw new E2dError(`This droplet has no tag that starts with ${defaultTagPrefix}.`, {
    code: 'E2D_DISCOVERY',
    remedy: 'Add such a tag to every droplet in the cluster, or use --peer-discovery do-tags:TAG.',
  });
}

function fetchPage(url: string, token: string | null, signal: AbortSignal) {
  return requestJson(url, {
    service: 'DigitalOcean',
    schema: pageSchema,
    headers: { authorization: `Bearer ${token ?? ''}` },
    whenDenied: 'Set --do-access-token to a token that can read droplets.',
    intervalMs,
    signal,
  });
}
