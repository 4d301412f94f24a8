import type { StoreSettings } from '../../base/config/store-settings.ts';
import { parseStoreUrl } from '../../base/config/store-url.ts';
import { loadProxyAgent } from '../../base/http/proxy-agent.ts';
import { openFileStore } from './directory/store.ts';
import { exemptIdentityServices } from './identity-services.ts';
import type { OpenStore } from './object-store.ts';

/**
 * Opens the backup store at a URL. Rejects with `E2D_BAD_CONFIG` if the URL is invalid. It does not
 * check that the backup store is reachable, so that callers can wait for one that is down.
 */
export async function openStore(url: string, settings: StoreSettings): Promise<OpenStore> {
  const location = parseStoreUrl(url);
  if (location.kind === 'file') return openFileStore(location.path);
  if (location.kind !== 's3') {
    exemptIdentityServices(process.env);
    await loadProxyAgent();
  }
  // The cloud libraries are large, so each is loaded on demand.
  if (location.kind === 'azblob') {
    const { openAzureStore } = await import('./azure-store.ts');
    return openAzureStore(location, settings);
  }
  if (location.kind === 'gs') {
    const { openGoogleStore } = await import('./google-store.ts');
    return openGoogleStore(location);
  }
  if (location.asOfMs !== undefined) {
    const { openPastS3Store } = await import('./s3/past-store.ts');
    return openPastS3Store({ ...location, asOfMs: location.asOfMs }, settings.s3);
  }
  const { openS3Store } = await import('./s3/store.ts');
  return openS3Store(location, settings.s3);
}
