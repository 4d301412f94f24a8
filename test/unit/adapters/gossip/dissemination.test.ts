import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { eventsAbout, GossipPool, type PoolNode } from '../../../support/gossip-pool.ts';

let pool: GossipPool;

beforeEach(() => {
  pool = new GossipPool(21);
});

afterEach(() => pool.stop());

const text = (value: string) => new TextEncoder().encode(value);
const read = (bytes: Uint8Array | undefined) => new TextDecoder().decode(bytes);
const metaOf = ({ gossip }: PoolNode, name: string) => read(gossip.view().members.get(name)?.meta);

describe('metadata', () => {
  test.each([3, 5, 7])('spreads through a pool of %i in milliseconds', async (size) => {
    const nodes = await pool.form(size);
    await pool.clock.run(5000);
    nodes[0]?.gossip.setMetadata(text('role=a'));
    const tookMs = await pool.clock.runUntil(
      () => nodes.every((node) => metaOf(node, 'n1') === 'role=a'),
      1000,
    );
    expect(tookMs).toBeLessThan(25);
    expect(nodes[1] && eventsAbout(nodes[1], 'n1')).toEqual(['joined', 'updated']);
  });

  test('set many times in a row delivers the last value in few packets', async () => {
    const nodes = await pool.form(3);
    await pool.clock.run(5000);
    const before = pool.network.packets.length;
    for (let change = 1; change <= 200; change += 1) {
      nodes[0]?.gossip.setMetadata(text(`change ${change}`));
      await pool.clock.run(1);
    }
    await pool.clock.run(30);
    expect(nodes.map((node) => metaOf(node, 'n1'))).toEqual(nodes.map(() => 'change 200'));
    // At most one round per 20 ms and node, of two packets each.
    expect(pool.network.packets.length - before).toBeLessThan(3 * 2 * (230 / 20 + 2));
  });

  test('set to the same value is not broadcast', async () => {
    const nodes = await pool.form(2, { meta: text('same') });
    await pool.clock.run(5000);
    const { incarnation } = (nodes[0] as PoolNode).gossip.view().self;
    nodes[0]?.gossip.setMetadata(text('same'));
    expect(nodes[0]?.gossip.view().self.incarnation).toBe(incarnation);
    await pool.clock.run(1000);
    expect(nodes[1] && eventsAbout(nodes[1], 'n1')).toEqual(['joined']);
  });

  test('beyond the limit is refused and changes nothing', async () => {
    const node = await pool.start('n1', { meta: text('old') });
    expect(() => node.gossip.setMetadata(new Uint8Array(513))).toThrow(/513 bytes is too long/);
    node.gossip.setMetadata(new Uint8Array(512));
    expect(node.gossip.view().self.meta).toHaveLength(512);
  });

  test('of a large pool fits packets of the allowed size', async () => {
    const nodes = await pool.form(9, { meta: new Uint8Array(512).fill(7) });
    await pool.clock.run(5000);
    for (const { gossip } of nodes) gossip.setMetadata(new Uint8Array(512).fill(8));
    await pool.clock.run(35_000);
    expect(nodes.every((node) => metaOf(node, 'n1') === '\b'.repeat(512))).toBe(true);
    const longest = Math.max(...pool.network.packets.map(({ bytes }) => bytes.length));
    expect(longest).toBeLessThanOrEqual(1400);
  });

  test('that gossip lost is repaired by the next push/pull', async () => {
    const nodes = await pool.form(3);
    await pool.clock.run(5000);
    pool.network.passes = (_from, _to, kind) => kind === 'stream';
    nodes[0]?.gossip.setMetadata(text('unheard'));
    await pool.clock.run(1500);
    expect(nodes[1] && metaOf(nodes[1], 'n1')).toBe('');
    pool.network.heal();
    await pool.clock.runUntil(
      () => nodes.every((node) => metaOf(node, 'n1') === 'unheard'),
      60_000,
    );
  });
});

describe('events', () => {
  test('arrive in order with the matching view, even if a listener causes the next one', async () => {
    const first = await pool.start('n1');
    const seen: string[] = [];
    first.gossip.events$.subscribe(({ type, member }) => {
      if (type === 'joined') first.gossip.setMetadata(text(`met ${member.name}`));
    });
    first.gossip.events$.subscribe(({ type, member, view }) => {
      seen.push(`${type} ${member.name} of ${view.members.size}, I say "${read(view.self.meta)}"`);
      expect(view.members.get(member.name)).toBe(member);
    });
    await pool.start('n2', { bootstrap: ['10.0.0.1'] });
    await pool.clock.run(100);
    expect(seen).toEqual(['joined n2 of 2, I say ""', 'updated n1 of 2, I say "met n2"']);
  });
});
