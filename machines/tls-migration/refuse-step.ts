import { option, outsideHelm, setOptions, type Wording, words } from '../advice/wording.ts';
import type { Identity } from '../facts.ts';
import { isRestoredAlone } from '../lifecycle/restored-alone.ts';
import { isSameAddress } from '../quorum.ts';
import { isSecure } from '../schemes.ts';
import type { TlsListing } from './listing.ts';
import type { TlsProgress } from './progress.ts';

const prepare = option('tls-migration', 'prepare');
const switchOver = option('tls-migration', 'switch');

export interface RefusedStep {
  /** The message for the operator. */
  readonly sentence: string;
  readonly remedy: Wording;
}

/** How a node is configured to listen for the other members. */
export interface TlsStep {
  readonly peerUrl: string;
  readonly hasTls: boolean;
}

/**
 * Refuses a member's configuration if the step to or from TLS would cut it off from the cluster.
 * Returns null if the step is safe.
 */
export function refuseStep(
  { peerUrl, hasTls }: TlsStep,
  identity: Identity | null,
  listing: TlsListing | null,
): RefusedStep | null {
  const hasCluster = identity !== null && (identity.memberId !== null || identity.plan !== null);
  if (!hasCluster || !isSameAddress(identity.peerUrl, peerUrl)) return null;
  if (isRestoredAlone(identity)) return refuseDroppedTls(identity.peerUrl, peerUrl);
  const refusal = hasTls ? null : refuseWithoutTls(listing);
  if (refusal !== null || identity.peerUrl === peerUrl) return refusal;
  const ownUrls = listing?.ownPeerUrls ?? [identity.peerUrl];
  const problem = isSecure(peerUrl) ? refuseTls(ownUrls, listing) : refuseReturnToHttp(ownUrls);
  const isAlone = identity.requiredSize === 1 && (listing?.others.length ?? 0) === 0;
  return problem !== null && isAlone ? refuseSkippedSteps(peerUrl) : problem;
}

/** Forgotten TLS flags must not expose the restored data to clients without a certificate. */
function refuseDroppedTls(restoredUrl: string, peerUrl: string): RefusedStep | null {
  if (!isSecure(restoredUrl) || isSecure(peerUrl)) return null;
  return {
    sentence:
      'The data here was restored for a node with TLS, but e2d was started with plain HTTP, ' +
      'which would serve the data to any client.',
    remedy:
      'Start e2d with the TLS flags that the restore had. To use plain HTTP, run ' +
      '"e2d snapshot restore" again without them.',
  };
}

function refuseSkippedSteps(peerUrl: string): RefusedStep {
  return isSecure(peerUrl)
    ? {
        sentence: 'This node serves plain HTTP, and cannot change to TLS in one step.',
        remedy: words`${setOptions(prepare, { nodes: 'it' })}, then with ${switchOver}, then without that flag.`,
      }
    : {
        sentence: 'This node serves only TLS, and cannot change to plain HTTP in one step.',
        remedy: words`${setOptions([outsideHelm('its TLS flags and '), switchOver], { nodes: 'it' })}, then with ${prepare}, then ${{ action: 'without-tls' }}.`,
      };
}

function refuseTls(ownUrls: readonly string[], listing: TlsListing | null): RefusedStep | null {
  if (!ownUrls.some(isSecure)) {
    return {
      sentence:
        'The other members connect to this node only over plain HTTP, so it cannot switch to ' +
        'peer TLS yet.',
      remedy: words`First ${setOptions(prepare, { nodes: 'each node', oneAtATime: true })}.`,
    };
  }
  const plain = namesAt(listing, ['plain']);
  return plain === null
    ? null
    : {
        sentence: `These members cannot connect to this node over TLS yet: ${plain}.`,
        remedy: words`${setOptions(prepare, { nodes: 'this node and those members' })}. Continue when "e2d status" shows that every member is prepared.`,
      };
}

function refuseReturnToHttp(ownUrls: readonly string[]): RefusedStep | null {
  return ownUrls.some((url) => !isSecure(url))
    ? null
    : {
        sentence: 'The other members connect to this node only over TLS.',
        remedy: words`First ${setOptions(switchOver, { verb: 'start', nodes: 'it' })}, so that it is listed with both http and https.`,
      };
}

function refuseWithoutTls(listing: TlsListing | null): RefusedStep | null {
  const secure = namesAt(listing, ['switched', 'done']);
  return secure === null
    ? null
    : {
        sentence: `Without TLS, this node cannot reach the members that listen over TLS: ${secure}.`,
        remedy: words`${setOptions(prepare, { verb: 'start', nodes: 'this node and all others' })} before you turn off TLS on any of them.`,
      };
}

function namesAt(listing: TlsListing | null, steps: readonly TlsProgress[]): string | null {
  const found = listing?.others.filter(({ standing }) => steps.includes(standing)) ?? [];
  return found.length === 0 ? null : found.map(({ name }) => name).join(', ');
}
