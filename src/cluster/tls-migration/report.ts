import type { NodeContext } from '../../../machines/context.ts';
import { ownMember } from '../../../machines/local-member/status.ts';
import { ownPeerUrls } from '../../../machines/tls-migration/decisions.ts';
import { isListedWithOtherSchemes } from '../../../machines/tls-migration/listing.ts';
import { progressOf, tlsProgressMessage } from '../../../machines/tls-migration/progress.ts';
import { platformOf } from '../../base/errors/say.ts';

/**
 * Returns the progress of the TLS migration according to the member list, or null if none is
 * running.
 */
export function tlsProgress({ observation }: Pick<NodeContext, 'observation'>): string | null {
  return tlsProgressMessage((observation?.members ?? []).map(progressOf), platformOf(process.env));
}

/** Returns what blocks this node's next migration step, or null. */
export function tlsMigrationBlocker(context: NodeContext): string | null {
  const member = ownMember(context);
  const isWaiting = member !== undefined && isListedWithOtherSchemes(member, ownPeerUrls(context));
  return isWaiting ? context.outdatedFlags : null;
}
