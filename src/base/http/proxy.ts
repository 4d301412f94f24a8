import { BlockList, isIP } from 'node:net';

/** An HTTP proxy. Its URL has no credentials, so that messages can show it (S20). */
export interface HttpProxy {
  readonly url: URL;
  /** The value of the Proxy-Authorization header, or null. */
  readonly authorization: string | null;
}

const loopback = ['localhost', '127.0.0.0/8', '::1'];

export function configuredProxy(env: NodeJS.ProcessEnv): string | undefined {
  return env['HTTPS_PROXY'] || env['https_proxy'];
}

/**
 * Returns the proxy that `HTTPS_PROXY` and `NO_PROXY` select for a URL, or null. As in etcd and
 * other Go programs, loopback is never proxied, because the proxy would reach its own machine.
 */
export function proxyFor(target: URL, env: NodeJS.ProcessEnv): HttpProxy | null {
  const configured = configuredProxy(env);
  if (!configured || target.protocol !== 'https:') return null;
  const exceptions = (env['NO_PROXY'] || env['no_proxy'] || '').toLowerCase().split(/[\s,]+/);
  if ([...loopback, ...exceptions].some((entry) => matches(entry, target))) return null;
  try {
    return parseProxy(configured.includes('://') ? configured : `http://${configured}`);
  } catch {
    // The cause is left out, because it quotes the URL with its password.
    throw Object.assign(new Error('HTTPS_PROXY is not an http or https URL'), {
      code: 'invalid HTTPS_PROXY',
    });
  }
}

function parseProxy(text: string): HttpProxy {
  const url = new URL(text);
  const { protocol, pathname, search, hash } = url;
  // An unescaped "/" in a password turns its first part into the port.
  if (!/^https?:$/.test(protocol) || `${pathname}${search}${hash}` !== '/') throw new Error();
  return proxyAt(url);
}

/** Throws if the user or the password is not percent-encoded. */
export function proxyAt({ origin, username, password }: URL): HttpProxy {
  const credentials = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
  return {
    url: new URL(origin),
    authorization: username || password ? `Basic ${credentials}` : null,
  };
}

/** Returns the host name of a URL, or its IP address without brackets. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}

/** An entry is `*`, a CIDR range, or an address or domain with an optional port. */
function matches(entry: string, target: URL): boolean {
  if (entry === '*') return true;
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(entry) ?? [];
  if (port !== undefined && port !== (target.port || '443')) return false;
  const [host, pattern] = [hostOf(target), bracketed ?? plain ?? entry];
  if (isIP(host) !== 0) return isInRange(host, pattern);
  const domain = pattern.replace(/^\*?\./, '');
  return domain !== '' && `.${host}`.endsWith(`.${domain}`);
}

function isInRange(address: string, range: string): boolean {
  const [family, maxBits] =
    isIP(address) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  const [, network = '', bits = maxBits] = /^([^/]+)(?:\/(\d+))?$/.exec(range) ?? [];
  if (isIP(network) !== isIP(address) || Number(bits) > maxBits) return false;
  const list = new BlockList();
  list.addSubnet(network, Number(bits), family);
  return list.check(address, family);
}
