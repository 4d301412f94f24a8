import type { Member } from './facts.ts';
import { memberName } from './quorum.ts';
import { advise, takeAction } from './remedy.ts';
import type { Refusal } from './rules.ts';

/** Tells whether a URL is for TLS. */
export function isSecure(url: string): boolean {
  return /^https:/i.test(url);
}

export function isSameScheme(a: string, b: string): boolean {
  return isSecure(a) === isSecure(b);
}

/** The scheme of a URL, as a person calls it. */
export function schemeOf(url: string): string {
  return isSecure(url) ? 'HTTPS' : 'plain HTTP';
}

/** The options that make a node listen over TLS. */
export const tlsOptions = '--ca-cert, --server-cert, --server-key, --peer-cert and --peer-key';

/**
 * S13: nobody joins members that are listed by the other scheme only. While a cluster goes from one
 * to the other they are listed by both. Where some are `http` and some `https` for good, most of
 * them count, so that the others can be replaced one by one.
 */
export function refuseOtherScheme(
  members: readonly Member[],
  peerUrl: string,
): Required<Refusal> | null {
  const isAlike = (url: string) => isSameScheme(url, peerUrl);
  const others = members.filter(({ peerUrls }) => !peerUrls.some(isAlike));
  const alike = members.filter(({ peerUrls }) => peerUrls.every(isAlike));
  const [first] = others[0]?.peerUrls ?? [];
  if (first === undefined || others.length <= alike.length) return null;
  const names = others.map(memberName).join(', ');
  const are = others.length === 1 ? 'is' : 'are';
  return {
    rule: 'S13',
    sentence: `${names} of the cluster ${are} reached over ${schemeOf(first)} only, and this node over ${schemeOf(peerUrl)}: it does not join them`,
    ...advise(
      takeAction(
        'change-flags',
        isSecure(peerUrl)
          ? 'Restart this node without certificates, or migrate the cluster to TLS first (docs/tls.md).'
          : `Restart this node with ${tlsOptions}.`,
      ),
    ),
  };
}
