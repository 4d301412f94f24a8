/** The paths of a test client's certificate, key and trusted CA. */
export interface ClientFiles {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
  /** Needed if etcd identifies users by password. */
  readonly login?: { readonly name: string; readonly password: string };
}

const filesByEndpoint = new Map<string, ClientFiles>();

/** Makes all later test requests to `host:port` use TLS. */
export function registerTlsEndpoint(endpoint: string, files: ClientFiles): void {
  filesByEndpoint.set(endpoint, files);
}

/** Another test file may use the same addresses without TLS. */
export function forgetTlsEndpoints(): void {
  filesByEndpoint.clear();
}

/** Returns null for a plain HTTP endpoint. */
export function tlsFilesFor(endpoint: string): ClientFiles | null {
  return filesByEndpoint.get(endpoint) ?? null;
}

/** Returns the etcdctl flags for these endpoints of one cluster. */
export function etcdctlFlags(endpoints: readonly string[]): readonly string[] {
  const files = tlsFilesFor(endpoints[0] ?? '');
  if (files === null) return ['--endpoints', endpoints.join(',')];
  const urls = endpoints.map((endpoint) => `https://${endpoint}`);
  const { ca, certificate, key, login } = files;
  return [
    ...['--endpoints', urls.join(','), '--cacert', ca, '--cert', certificate, '--key', key],
    ...(login === undefined ? [] : ['--user', `${login.name}:${login.password}`]),
  ];
}
