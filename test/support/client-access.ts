/** The paths of a test client's certificate, key and trusted CA. */
export interface ClientFiles {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

const known = new Map<string, ClientFiles>();

/** Makes all later test requests to `host:port` use TLS. */
export function reachOverTls(endpoint: string, files: ClientFiles): void {
  known.set(endpoint, files);
}

/** Returns null for a plain HTTP endpoint. */
export function accessTo(endpoint: string): ClientFiles | null {
  return known.get(endpoint) ?? null;
}

/** Returns the etcdctl flags for these endpoints of one cluster. */
export function etcdctlFlags(endpoints: readonly string[]): readonly string[] {
  const files = accessTo(endpoints[0] ?? '');
  if (files === null) return ['--endpoints', endpoints.join(',')];
  const urls = endpoints.map((endpoint) => `https://${endpoint}`);
  const { ca, certificate, key } = files;
  return ['--endpoints', urls.join(','), '--cacert', ca, '--cert', certificate, '--key', key];
}
