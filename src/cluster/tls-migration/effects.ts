import type { Effects } from '../shared/effects.ts';
import type { NodeResources } from '../shared/resources.ts';
import type { TlsMigrationHost } from './host.ts';

export function tlsMigrationEffects({ host }: NodeResources<TlsMigrationHost>) {
  return {
    rememberListing: async ({ tlsListing }) => {
      await host.writeTlsListing(tlsListing);
      return { tlsListing };
    },
  } satisfies Partial<Effects>;
}
