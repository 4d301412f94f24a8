import * as asn1js from 'asn1js';
import { GeneralName } from 'pkijs';
import { canonicalIp, ipToBytes } from '../gossip/address.ts';
import { pkiError } from './failure.ts';

const dnsNameType = 2;
const ipAddressType = 7;
const label = '[a-zA-Z0-9_]([a-zA-Z0-9_-]{0,61}[a-zA-Z0-9_])?';
const dnsName = new RegExp(`^(\\*\\.)?${label}(\\.${label})*\\.?$`);
const maxDnsNameLength = 253;

/**
 * Normalizes and deduplicates hosts, keeping their order. IPv6 addresses are shortened, IPv4-mapped
 * ones become IPv4, and DNS names are lowercased. Throws `E2D_PKI_NAME` for anything that is
 * neither an address nor a DNS name.
 */
export function distinctHosts(hosts: readonly string[]): readonly string[] {
  return [...new Set(hosts.map(canonicalHost))];
}

/** Encodes hosts for a certificate. They must come from `distinctHosts`. */
export function hostNames(hosts: readonly string[]): GeneralName[] {
  return hosts.map((host) => {
    const bytes = ipToBytes(host);
    if (bytes === undefined) return new GeneralName({ type: dnsNameType, value: host });
    const value = new asn1js.OctetString({ valueHex: bytes });
    return new GeneralName({ type: ipAddressType, value });
  });
}

function canonicalHost(input: string): string {
  const host = input.trim().replace(/^\[(.*)\]$/, '$1');
  const address = canonicalIp(host);
  if (address !== undefined) return address;
  const looksLikeAddress = /^[\d.]+$/.test(host);
  if (looksLikeAddress || host.length > maxDnsNameLength || !dnsName.test(host)) {
    throw pkiError(
      'E2D_PKI_NAME',
      `${JSON.stringify(input)} is neither an IP address nor a DNS name.`,
    );
  }
  return host.toLowerCase().replace(/\.$/, '');
}
