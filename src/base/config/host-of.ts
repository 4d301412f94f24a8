import { formatUrl } from './address.ts';

/** Returns a URL's host as sockets and certificates use it, with IPv6 addresses unbracketed. */
export function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}

/**
 * Returns the client URL of a node on another host. It assumes this node's port and scheme, which
 * is nearly always right.
 */
export function clientUrlAt(host: string, ownUrl: string): string {
  const { protocol, port } = new URL(ownUrl);
  return formatUrl(protocol === 'https:' ? 'https' : 'http', host, Number(port));
}
