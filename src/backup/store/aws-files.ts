/**
 * Makes the SDK reread its credentials and config files. It otherwise reads them once per process,
 * and even caches that a file was missing.
 */
export async function reloadAwsConfigFiles(): Promise<void> {
  const { fromIni } = await import('@aws-sdk/credential-providers');
  // No profile has this name, so the files are read but no credentials are requested.
  await fromIni({ ignoreCache: true, profile: '\n' })().catch(() => undefined);
}
