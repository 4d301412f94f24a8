import type { Identity } from '../facts.ts';
import { isLoopbackPeerUrl, isSameAddress } from '../quorum.ts';
import { isSecure } from '../schemes.ts';

/** True from `e2d snapshot restore` on a single node until its cluster runs. */
export function isRestoredAlone({ plan }: Identity): boolean {
  const isByHand = plan?.stage === 'launched' && plan.plan.snapshot?.isByHand === true;
  return isByHand && plan.plan.members.length === 1;
}

/**
 * Lets a node that was restored alone without TLS start with it. No other member knows its peer
 * URL, and the node corrects the member list once etcd runs. Without `--host`, TLS also moves a
 * single node off the loopback address.
 */
export function withTlsAfterRestore(identity: Identity, peerUrl: string): Identity {
  const { plan, peerUrl: restoredUrl } = identity;
  const addsTls = isSecure(peerUrl) && !isSecure(restoredUrl);
  const isSameNode = isSameAddress(restoredUrl, peerUrl) || isLoopbackPeerUrl(restoredUrl);
  if (plan === null || !isRestoredAlone(identity) || !addsTls || !isSameNode) return identity;
  const members = plan.plan.members.map((member) => ({ ...member, peerUrl }));
  return { ...identity, peerUrl, plan: { ...plan, plan: { ...plan.plan, members } } };
}
