import type { Peer } from '../../machines/facts.ts';
import { createGossip } from '../../src/gossip/gossip.ts';
import { encodeAnnouncement } from '../../src/peers/announcement-codec.ts';
import { peer } from './builders.ts';

/**
 * A node of which there is nothing but its gossip: what it says of itself, said over real sockets.
 * Ends with what is returned.
 */
export async function announceNode(
  host: string,
  { seeds, ...said }: Partial<Peer> & { readonly seeds: readonly string[] },
): Promise<() => Promise<void>> {
  const urls = { peerUrl: `http://${host}:2380`, clientUrl: `http://${host}:2379` };
  const announcement = { ...peer('stranger', urls), ...said };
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
