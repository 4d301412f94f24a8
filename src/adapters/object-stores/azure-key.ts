import type { StoreSettings } from '../../base/config/store-settings.ts';

/** Returns the shared key for the storage account of this name, if the environment has one. */
export function azureKeyOf(
  name: string,
  { ownAzureAccount }: Pick<StoreSettings, 'ownAzureAccount'>,
  env: NodeJS.ProcessEnv,
): string | undefined {
  const owner = ownAzureAccount === null ? env['AZURE_STORAGE_ACCOUNT'] : ownAzureAccount;
  const isOwnAccount = !owner || owner.split('.')[0] === name;
  const generalKey = isOwnAccount ? env['AZURE_STORAGE_KEY'] : undefined;
  return env[`AZURE_STORAGE_KEY_${name.toUpperCase()}`] || generalKey;
}
