/**
 * Has the SDK read its files of credentials and settings anew. It reads them once in the life of a
 * process, and remembers for good that one was missing.
 */
export async function readAwsFilesAnew(): Promise<void> {
  const { fromIni } = await import('@aws-sdk/credential-providers');
  // No profile has this name: the files are read, and nobody is asked for credentials.
  await fromIni({ ignoreCache: true, profile: '\n' })().catch(() => undefined);
}
