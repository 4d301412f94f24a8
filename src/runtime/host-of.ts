import { formatUrl } from '../config/address.ts';

/** The host of a URL as sockets and certificates have it: an IPv6 address without brackets. */
export function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}

/**
 * The client URL of a node on another host. It is taken to use the port and scheme of this node's
 * own, as it nearly always does.
 */
export function clientUrlAt(host: string, own: string): string {
  const { protocol, port } = new URL(own);
  return formatUrl(protocol === 'https:' ? 'https' : 'http', host, Number(port));
}
