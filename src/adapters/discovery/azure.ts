import { z } from 'zod';
import type { FindPeers } from './find-peers.ts';
import { type Label, parseLabels } from './labels.ts';
import { requestJson } from './request-json.ts';

/** The base URLs of the instance metadata service and the Resource Manager. */
export interface AzureUrls {
  readonly metadata: string;
  readonly management: string;
}

/** The status of a token request if the machine has no managed identity, or no default one. */
const noIdentityStatus = 400;

const tokenSchema = z.object({ access_token: z.string() });
const machineSchema = z.object({ subscriptionId: z.string() });

const pageSchema = z.object({
  value: z.array(
    z.object({
      tags: z.record(z.string(), z.string()).nullish(),
      properties: z.object({
        ipConfigurations: z
          .array(z.object({ properties: z.object({ privateIPAddress: z.string().optional() }) }))
          .optional(),
      }),
    }),
  ),
  nextLink: z.string().nullish(),
});

/**
 * Finds the private addresses of this subscription's network interfaces that have all of these
 * tags. It authenticates with the machine's managed identity.
 */
export function byInterfaceTags(argument: string, { metadata, management }: AzureUrls): FindPeers {
  const tags = parseLabels(argument);
  return async (signal) => {
    const getMetadata = <T>(path: string, schema: z.ZodType<T>, deniedStatus?: number) =>
      requestJson(`${metadata}/metadata/${path}`, {
        service: 'The Azure metadata service',
        schema,
        headers: { metadata: 'true' },
        whenDenied:
          'Give this machine a system-assigned managed identity, or exactly one user-assigned identity.',
        deniedStatus,
        signal,
      });
    const resource = encodeURIComponent('https://management.azure.com/');
    const { access_token: token } = await getMetadata(
      `identity/oauth2/token?api-version=2018-02-01&resource=${resource}`,
      tokenSchema,
      noIdentityStatus,
    );
    const { subscriptionId } = await getMetadata(
      'instance/compute?api-version=2021-02-01',
      machineSchema,
    );
    const found: string[] = [];
    const list = `/subscriptions/${subscriptionId}/providers/Microsoft.Network/networkInterfaces`;
    for (
      let url: string | undefined = `${management}${list}?api-version=2023-09-01`;
      url !== undefined;
    ) {
      const page: z.infer<typeof pageSchema> = await requestJson(url, {
        service: 'Azure',
        schema: pageSchema,
        headers: { authorization: `Bearer ${token}` },
        whenDenied: "Assign the Reader role to this machine's managed identity.",
        signal,
      });
      for (const { tags: interfaceTags, properties } of page.value) {
        if (!hasAllTags(tags, interfaceTags ?? {})) continue;
        const [first] = properties.ipConfigurations ?? [];
        if (first?.properties.privateIPAddress) found.push(first.properties.privateIPAddress);
      }
      url = page.nextLink || undefined;
    }
    return found;
  };
}

/** Azure ignores case in tag names, but not in tag values. */
function hasAllTags(required: readonly Label[], tags: Readonly<Record<string, string>>): boolean {
  const values = new Map(Object.entries(tags).map(([name, value]) => [name.toLowerCase(), value]));
  return required.every(({ key, value }) => {
    const found = values.get(key.toLowerCase());
    return value === undefined ? found !== undefined : found === value;
  });
}
