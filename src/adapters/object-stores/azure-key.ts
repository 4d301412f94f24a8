import type { StoreSettings } from '../../base/config/store-settings.ts';

/**
 * Returns the shared key for the storage account of this name, if the environment has one. A source
 * gets `AZURE_STORAGE_KEY` unless the node's own backup store uses it for another account.
 */
export function azureKeyOf(
  name: string,
  { ownAzureAccount }: Pick<StoreSettings, 'ownAzureAccount'>,
  env: NodeJS.ProcessEnv,
): string | undefined {
  const usesVariable = ownAzureAccount === null && !env['AZURE_STORAGE_CONNECTION_STRING'];
  const owner = usesVariable ? env['AZURE_STORAGE_ACCOUNT'] : ownAzureAccount;
  const isOwnAccount = !owner || owner.split('.')[0] === name;
  const generalKey = isOwnAccount ? env['AZURE_STORAGE_KEY'] : undefined;
  return env[`AZURE_STORAGE_KEY_${name.toUpperCase()}`] || generalKey;
}
