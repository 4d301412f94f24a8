import type { MemberId } from '../../../../machines/facts.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';

/**
 * S38: returns the members to which any of these has sent its database. A copy forgets that in a
 * restart, and e2d itself restarts most new learners, but the sender still knows. Never rejects.
 */
export async function findSentCopies(
  senders: readonly Pick<EtcdEndpoint, 'databaseRecipients'>[],
  options: CallOptions,
): Promise<readonly MemberId[]> {
  const answers = senders.map((sender) => sender.databaseRecipients(options).catch(() => []));
  return (await Promise.all(answers)).flat();
}
