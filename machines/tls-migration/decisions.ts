import { type ClusterView, clusterView } from '../context.ts';
import { ownMember, ownStatus, quorumIsHeld } from '../local-member/status.ts';
import { changeRequest } from '../membership/change-inputs.ts';
import { noFailedChanges } from '../membership/change-results.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import { isListedWithOtherSchemes, listingOf, type TlsListing } from './listing.ts';

export const migrationContext = defineContext({
  publishes: { tlsListing: null },
  privateFields: noFailedChanges,
  reads: [...clusterView, 'outdatedFlags'],
});

type MigrationContext = ContextOf<typeof migrationContext>;
type MigrationUpdate = UpdateOf<typeof migrationContext>;

/** Returns the peer URLs that this member should have at this step of the TLS migration. */
export function ownPeerUrls({ settings }: ClusterView): readonly string[] {
  return settings.peerUrls ?? [settings.peerUrl];
}

/**
 * Returns the migration state to save for the next start. The saved state is kept while this member
 * is a learner or is not listed.
 */
function listingToSave(context: ClusterView<'tlsListing'>): TlsListing | null {
  const member = ownMember(context);
  if (member === undefined || member.learner) return context.tlsListing;
  return listingOf(member, context.observation?.members ?? [], ownPeerUrls(context));
}

/** Tells whether the migration state differs from the saved one. */
export function listingIsNew(context: MigrationContext): boolean {
  return JSON.stringify(listingToSave(context)) !== JSON.stringify(context.tlsListing);
}

/**
 * The member list has different URL schemes for this member than its configuration. Never true for
 * an adopted etcd that still listens with the flags of an earlier start.
 */
export function schemesAreOutdated(context: MigrationContext): boolean {
  const member = ownMember(context);
  if (member === undefined || member.learner || context.outdatedFlags !== null) return false;
  return quorumIsHeld(context) && isListedWithOtherSchemes(member, ownPeerUrls(context));
}

export function listingRequest(context: MigrationContext): EffectInput<'rememberListing'> {
  return {
    tlsListing: listingToSave(context),
    ...because(
      'S1',
      'the next start must know which URL schemes the other members use for this node',
    ),
  };
}

/** Returns the membership change that updates this member's peer URLs. */
export function relistRequest(context: MigrationContext): EffectInput<'changeMembership'> {
  const { clientUrl } = context.settings;
  const peerUrls = ownPeerUrls(context);
  return {
    ...changeRequest(context),
    endpoints: [clientUrl],
    change: { kind: 'relist', memberId: ownStatus(context)?.memberId ?? '', peerUrls },
    ...because('S10', `the other members must reach this member at ${peerUrls.join(' and ')}`),
  };
}

export function recordListing(
  _: MigrationContext,
  { tlsListing = null }: { readonly tlsListing?: TlsListing | null },
): MigrationUpdate {
  return { tlsListing };
}
