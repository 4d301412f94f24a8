/** Azure Arc serves its identity on loopback. Google's library also asks the name with a dot. */
const usualHosts = [
  '169.254.169.254',
  'metadata.google.internal',
  'metadata.google.internal.',
  'localhost',
  '127.0.0.1',
];

/** Each names another identity service, as a URL or as `HOST[:PORT]`. */
const variables = [
  'GCE_METADATA_HOST',
  'GCE_METADATA_IP',
  'AZURE_POD_IDENTITY_AUTHORITY_HOST',
  'IDENTITY_ENDPOINT',
  'MSI_ENDPOINT',
];

/**
 * Adds the machine's identity services to `NO_PROXY`. Azure's and Google's libraries would send
 * token requests to the proxy, which would ask its own machine. Azure's reads the variable once.
 */
export function exemptIdentityServices(env: NodeJS.ProcessEnv): void {
  const named = variables
    .flatMap((name) => env[name] ?? [])
    .map((address) => (address.includes('://') ? address : `http://${address}`))
    .filter((url) => URL.canParse(url))
    .map((url) => new URL(url).hostname);
  const listed = (env['NO_PROXY'] || env['no_proxy'] || undefined)?.split(',') ?? [];
  env['NO_PROXY'] = [...new Set([...listed, ...usualHosts, ...named])].join();
}
