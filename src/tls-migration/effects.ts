import type { Effects } from '../runtime/driver.ts';
import type { NodeResources } from '../runtime/resources.ts';

export function tlsMigrationEffects({ host }: NodeResources) {
  return {
    rememberListing: async ({ tlsListing }) => {
      await host.writeTlsListing(tlsListing);
      return { tlsListing };
    },
  } satisfies Partial<Effects>;
}
