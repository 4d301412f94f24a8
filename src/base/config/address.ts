import { isIPv6 as fitsIPv6, isIPv4 } from 'node:net';

/** An address as a user writes it. Either part may be missing. The host has no brackets. */
export interface Address {
  readonly host: string | null;
  readonly port: number | null;
}

const hostName =
  /^(?=.{1,253}$)([a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.)*[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.?$/i;
const numericEnd = /(^|\.)\d+\.?$/;

/** Calls Node.js only if there are two colons, because its long regex is slow to compile. */
const isIPv6 = (text: string) => /:.*:/.test(text) && fitsIPv6(text);

/**
 * Parses `host`, `host:port`, `:port`, `[IPv6]`, `[IPv6]:port` or a bare IPv6 address, with an
 * optional `http://` or `https://` prefix. Returns undefined for anything else.
 */
export function parseAddress(text: string): Address | undefined {
  const bare = text
    .trim()
    .replace(/^https?:\/\//i, '')
    .replace(/\/$/, '');
  if (isIPv6(bare)) return { host: bare, port: null };
  const parts = /^(?:\[([^\]]*)\]|([^:[\]]*))(?::(\d{1,5}))?$/.exec(bare);
  if (parts === null) return undefined;
  const [, bracketed, plain = '', digits] = parts;
  const port = digits === undefined ? null : Number(digits);
  if (port !== null && (port < 1 || port > 65_535)) return undefined;
  if (bracketed !== undefined) return isIPv6(bracketed) ? { host: bracketed, port } : undefined;
  if (plain === '') return port === null ? undefined : { host: null, port };
  return isHost(plain) ? { host: plain, port } : undefined;
}

/** Tells whether a text is a host name, or an IP address without brackets. */
export function isHost(text: string): boolean {
  return isIPv4(text) || isIPv6(text) || (hostName.test(text) && !numericEnd.test(text));
}

/** Returns `host:port`, with an IPv6 address in brackets. */
export function hostPort(host: string, port: number): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

export function formatUrl(scheme: 'http' | 'https', host: string, port: number): string {
  return `${scheme}://${hostPort(host, port)}`;
}

/** Tells whether a host is the unspecified address: `0.0.0.0`, or `::` in any spelling. */
export function isUnspecified(host: string): boolean {
  if (isIPv4(host)) return host === '0.0.0.0';
  return isIPv6(host) && /^[0:]+$/.test(host);
}

/**
 * Tells whether a host is a loopback address: 127.0.0.0/8, `::1` in any spelling, an IPv4-mapped
 * one, or `localhost`.
 */
export function isLoopback(host: string): boolean {
  if (isIPv4(host)) return host.startsWith('127.');
  if (isIPv6(host)) return /^[0:]+:0*1$/.test(host) || /^::ffff:127\./i.test(host);
  return /^localhost\.?$/i.test(host);
}

/**
 * Tells whether an IP address is link-local. It then works on one link only, and needs a zone id.
 */
export function isLinkLocal(host: string): boolean {
  return isIPv4(host) ? host.startsWith('169.254.') : /^fe[89ab]/i.test(host);
}
