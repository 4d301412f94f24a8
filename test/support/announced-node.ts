import type { Peer } from '../../machines/facts.ts';
import { createGossip } from '../../src/adapters/gossip/gossip.ts';
import { encodeAnnouncement } from '../../src/cluster/peers/announcement-codec.ts';
import { peer } from './builders.ts';

/**
 * Starts a fake node that only gossips its announcement, over real sockets. Returns a function that
 * stops it.
 */
export async function announceNode(
  host: string,
  { seeds, ...overrides }: Partial<Peer> & { readonly seeds: readonly string[] },
): Promise<() => Promise<void>> {
  const urls = { peerUrl: `http://${host}:2380`, clientUrl: `http://${host}:2379` };
  const announcement = { ...peer('stranger', urls), ...overrides };
  const gossip = createGossip({
    name: announcement.name,
    bind: { addr: host, port: 7980 },
    advertise: { addr: host, port: 7980 },
    bootstrap: seeds,
    settings: { plaintext: 'refused' },
  });
  const metadata = encodeAnnouncement(announcement);
  if (metadata === null) throw new Error('the announcement is too long');
  await gossip.start();
  gossip.setMetadata(metadata);
  return () => gossip.stop();
}
