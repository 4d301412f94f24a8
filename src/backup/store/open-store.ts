import { openFileStore } from './file-store.ts';
import type { OpenStore } from './object-store.ts';
import type { StoreSettings } from './store-settings.ts';
import { parseStoreUrl } from './store-url.ts';

/**
 * Opens the store at a URL. Rejects with `E2D_BAD_CONFIG` for a URL that leads to no store. Does
 * not check that the store is there: that shows only when it is used, so that a store that is down
 * can be waited for.
 */
export async function openStore(url: string, settings: StoreSettings): Promise<OpenStore> {
  const location = parseStoreUrl(url);
  if (location.kind === 'file') return openFileStore(location.path);
  // The libraries of the services are large: each is loaded by those who need it.
  if (location.kind === 'azblob') {
    const { openAzureStore } = await import('./azure-store.ts');
    return openAzureStore(location, settings);
  }
  if (location.kind === 'gs') {
    const { openGoogleStore } = await import('./google-store.ts');
    return openGoogleStore(location);
  }
  const { openS3Store } = await import('./s3-store.ts');
  return openS3Store(location, settings.s3);
}
