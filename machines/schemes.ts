import { option, runOn, runThere, setOptions, words } from './advice/wording.ts';
import type { Member, Peer } from './facts.ts';
import { memberName, runsWithQuorum } from './quorum.ts';
import { advise, type Remedy, takeAction } from './remedy.ts';
import type { Refusal } from './rules.ts';

export function isSecure(url: string): boolean {
  return /^https:/i.test(url);
}

export function isSameScheme(a: string, b: string): boolean {
  return isSecure(a) === isSecure(b);
}

/** Returns the scheme of a URL as it is written in messages. */
export function schemeOf(url: string): string {
  return isSecure(url) ? 'HTTPS' : 'plain HTTP';
}

/** The options that make a node listen over TLS. */
const tlsOptions = { action: 'tls-options' } as const;

/**
 * S28: returns the remedy for nodes that listen for members over plain HTTP. A node at the step
 * `prepare` is one of them, although it already has all TLS options.
 */
export function enableTls(on?: readonly string[]): Remedy {
  const certificates = words`certificates from the cluster's CA: ${tlsOptions}`;
  const restart = setOptions(certificates, { nodes: on?.join(', ') ?? 'this node' });
  return takeAction(
    'enable-tls',
    words`${restart}. Change ${option('tls-migration', 'prepare')}, if set, to ${option('tls-migration', 'switch')}. If a node has no data and refuses to start with E2D_TLS_MIGRATION, ${runThere('that node', 'reset')} first.`,
    on,
  );
}

/**
 * S28: returns the remedy for a failed TLS handshake with these peers. If they have quorum, this
 * node is the one to change. Otherwise either side may have the retired CA.
 */
export function replaceCertificates(ownName: string, peers: readonly Peer[]): Remedy {
  const names = peers.map(({ name }) => name);
  const cause = `The TLS handshake with ${names.join(', ')} fails, possibly because of a missed CA rotation.`;
  const fix = words`the cluster's current CA and with certificates from that CA: ${tlsOptions}`;
  return peers.some(runsWithQuorum)
    ? takeAction(
        'replace-certificates',
        words`${cause} ${setOptions(fix, { nodes: 'this node' })}.`,
      )
    : takeAction(
        'replace-certificates',
        words`${cause} ${runOn('both sides', 'pki', 'status')}. ${setOptions(fix, { nodes: 'each node that has the retired CA' })}.`,
        [ownName, ...names],
      );
}

/**
 * S13: a node does not join members that are listed only with the other scheme. During a migration
 * they are listed with both. If the cluster permanently mixes `http` and `https`, the majority
 * decides, so that the others can be replaced one by one.
 */
export function refuseOtherScheme(
  members: readonly Member[],
  peerUrl: string,
): Required<Refusal> | null {
  const hasSameScheme = (url: string) => isSameScheme(url, peerUrl);
  const others = members.filter(({ peerUrls }) => !peerUrls.some(hasSameScheme));
  const sameScheme = members.filter(({ peerUrls }) => peerUrls.every(hasSameScheme));
  const [first] = others[0]?.peerUrls ?? [];
  if (first === undefined || others.length <= sameScheme.length) return null;
  const names = others.map(memberName).join(', ');
  const are = others.length === 1 ? 'is' : 'are';
  return {
    rule: 'S13',
    sentence:
      `this node cannot join, because it uses ${schemeOf(peerUrl)} and ${names} ${are} ` +
      `reachable only over ${schemeOf(first)}`,
    ...advise(
      isSecure(peerUrl)
        ? takeAction(
            'change-flags',
            'Restart this node without certificates, or migrate the cluster to TLS first (docs/security/tls-migration.md).',
          )
        : enableTls(),
    ),
  };
}
