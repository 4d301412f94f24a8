import { z } from 'zod';
import type { AgreedSpec } from '../../../../machines/control-files/control-files.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import { controlKey } from './keys.ts';

const schema = z.object({
  lineage: z.string(),
  spec: z
    .object({ memberCount: z.int().nonnegative(), etcdVersion: z.string().max(32) })
    .nullable(),
});

/**
 * Reads the spec on which the control files and the cluster last agreed. Null if this lineage has
 * never read the files, or if a client has overwritten the key.
 */
export async function readAgreedSpec(
  endpoint: EtcdEndpoint,
  lineage: string,
  options: CallOptions,
): Promise<AgreedSpec | null> {
  const { value = 'null' } = (await endpoint.get(controlKey, options)) ?? {};
  const parsed = schema.safeParse(jsonOrNull(value));
  return parsed.success && parsed.data.lineage === lineage ? { spec: parsed.data.spec } : null;
}

export async function writeAgreedSpec(
  endpoint: EtcdEndpoint,
  agreed: AgreedSpec & { readonly lineage: string },
  options: CallOptions,
): Promise<void> {
  await endpoint.put(controlKey, JSON.stringify(agreed), options);
}
