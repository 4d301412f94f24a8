import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type {
  Alive,
  PacketMessage,
  PushPullNode,
} from '../../../../src/adapters/gossip/messages.ts';
import { Keyring } from '../../../../src/adapters/gossip/wire/keyring.ts';
import { encodeStream } from '../../../../src/adapters/gossip/wire/stream-encode.ts';
import { encodePacket } from '../../../support/encode-packet.ts';
import { aliveNames, GossipPool, POOL_PORT, type PoolNode } from '../../../support/gossip-pool.ts';

let pool: GossipPool;

beforeEach(() => {
  pool = new GossipPool(31);
});

afterEach(() => pool.stop());

const unknownSender = { addr: '10.9.9.9', port: 9 };
const key = (fill: number) => new Uint8Array(32).fill(fill);
const plainVsn = Uint8Array.of(1, 5, 2, 0, 0, 0);

function inject(messages: readonly PacketMessage[], to = '10.0.0.1') {
  pool.network.inject(unknownSender, { addr: to, port: POOL_PORT }, encodePacket(messages));
}

function alive(changes: Partial<Alive>): Alive {
  const addr = Uint8Array.of(10, 9, 9, 1);
  return {
    type: 'alive',
    node: 'x',
    addr,
    port: 1,
    meta: null,
    vsn: plainVsn,
    incarnation: 1,
    ...changes,
  };
}

/**
 * The packet rate of the pool. Each of two healthy nodes pings the other once a second and gets an
 * ack.
 */
async function packetsPerSecond(): Promise<number> {
  const before = pool.network.packets.length;
  await pool.clock.run(30_000);
  return (pool.network.packets.length - before) / 30;
}

describe('keys', () => {
  test('a pool with a key works, and sends no readable metadata', async () => {
    const nodes = await pool.form(3, { keyring: new Keyring([key(1)]) });
    nodes[0]?.gossip.setMetadata(new TextEncoder().encode('secret of n1'));
    await pool.clock.run(30_000);
    expect(nodes.map(aliveNames)).toEqual(nodes.map(() => ['n1', 'n2', 'n3']));
    const sent = pool.network.packets.map(({ bytes }) => Buffer.from(bytes).toString('latin1'));
    expect(sent.filter((bytes) => bytes.includes('secret'))).toEqual([]);
  });

  test.each([
    { what: 'another key', keyring: new Keyring([key(2)]), words: /uses a different gossip key/ },
    { what: 'no key', keyring: undefined, words: /sends unencrypted gossip, but this node has a/ },
  ])(
    'a node with $what stays outside, and each side reports it once',
    async ({ keyring, words }) => {
      const first = await pool.start('n1', { keyring: new Keyring([key(1)]) });
      const second = await pool.start('n2', {
        bootstrap: ['10.0.0.1'],
        ...(keyring === undefined ? {} : { keyring }),
      });
      await pool.clock.run(600_000);
      expect(aliveNames(first)).toEqual(['n1']);
      expect(aliveNames(second)).toEqual(['n2']);
      expect(first.problems.map(({ code, subject }) => [code, subject])).toEqual([
        ['wrongKey', '10.0.0.2'],
      ]);
      expect(first.problems[0]?.message).toMatch(words);
      expect(second.problems.filter(({ code }) => code === 'wrongKey')).toHaveLength(1);
    },
  );

  test('a packet with another key is dropped and reported once', async () => {
    const node = await pool.start('n1', { keyring: new Keyring([key(1)]) });
    const bytes = encodePacket([alive({})], { keyring: new Keyring([key(2)]) });
    const to = { addr: '10.0.0.1', port: POOL_PORT };
    for (let packet = 0; packet < 10; packet += 1) pool.network.inject(unknownSender, to, bytes);
    expect(aliveNames(node)).toEqual(['n1']);
    expect(node.problems).toHaveLength(1);
    expect(node.problems[0]?.message).toContain('10.9.9.9:9 uses a different gossip key');
  });

  test('are introduced without downtime: plaintext is sent, then only accepted, then refused', async () => {
    const problems: unknown[] = [];
    const bootstrap = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
    await pool.form(3);
    for (const plaintext of ['sent', 'accepted', 'refused'] as const) {
      for (const old of [...pool.nodes.values()]) {
        problems.push(...old.problems);
        await pool.kill(old);
        const keyring = new Keyring([key(1)]);
        await pool.start(old.name, { bootstrap, keyring, settings: { plaintext } });
        await pool.clock.run(10_000);
        const seen = [...pool.nodes.values()].map(aliveNames);
        expect(seen, `${old.name} at ${plaintext}`).toEqual(seen.map(() => ['n1', 'n2', 'n3']));
      }
    }
    expect(problems).toEqual([]);
    inject([alive({})]);
    for (const node of pool.nodes.values()) expect(aliveNames(node)).toHaveLength(3);
  });

  test('rotate without downtime: add the new key, make it primary, remove the old one', async () => {
    const nodes: PoolNode[] = [];
    const keyrings = [1, 2, 3].map(() => new Keyring([key(1)]));
    const bootstrap = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
    for (const [index, keyring] of keyrings.entries()) {
      nodes.push(await pool.start(`n${index + 1}`, { keyring, bootstrap }));
    }
    await pool.clock.run(10_000);
    for (const keys of [[key(1), key(2)], [key(2), key(1)], [key(2)]]) {
      for (const keyring of keyrings) {
        keyring.replace(keys);
        await pool.clock.run(7000);
      }
    }
    await pool.clock.run(60_000);
    for (const node of nodes) {
      expect(aliveNames(node)).toEqual(['n1', 'n2', 'n3']);
      expect(node.events.filter(({ type }) => type !== 'joined')).toEqual([]);
      expect(node.problems).toEqual([]);
    }
  });
});

describe('old packets replayed without the key', () => {
  const keyring = () => new Keyring([key(1)]);
  const replay = (recorded: typeof pool.network.packets) => {
    for (const { from, to, bytes } of recorded) pool.network.inject(from, to, bytes);
  };

  test('bring back no node that is gone, however often, and slow down no probe', async () => {
    const [first, , third] = await pool.form(3, { keyring: keyring() });
    if (first === undefined || third === undefined) throw new Error('no pool');
    third.gossip.setMetadata(Uint8Array.of(3));
    await pool.clock.run(3000);
    const recorded = [...pool.network.packets];
    await pool.kill(third);
    await pool.clock.runUntil(() => !first.gossip.view().members.has('n3'), 120_000);
    const before = first.events.length;
    for (let round = 0; round < 60; round += 1) {
      replay(recorded);
      await pool.clock.run(500);
    }
    expect(first.events.slice(before)).toEqual([]);
    expect(aliveNames(first)).toEqual(['n1', 'n2']);
    expect(await packetsPerSecond()).toBeGreaterThan(3.8);
  });

  test('do not mark a live node as suspect or left, and do not revert its metadata', async () => {
    const nodes = await pool.form(3, { keyring: keyring(), incarnation: 100 });
    const third = nodes[2] as PoolNode;
    const left = third.gossip.leave(5000);
    await pool.clock.run(1000);
    expect(await left).toBe(true);
    await pool.kill(third);
    const recorded = [...pool.network.packets];
    const bootstrap = ['10.0.0.1'];
    const meta = Uint8Array.of(2);
    const later = { keyring: keyring(), bootstrap, meta, incarnation: 200 };
    const again = await pool.start('n3', later);
    await pool.clock.runUntil(
      () => nodes.slice(0, 2).every((one) => aliveNames(one).length === 3),
      500,
    );
    const before = nodes.map(({ events }) => events.length);
    for (let round = 0; round < 20; round += 1) {
      replay(recorded);
      await pool.clock.run(500);
    }
    for (const [index, one] of nodes.slice(0, 2).entries()) {
      expect(one.events.slice(before[index])).toEqual([]);
      expect(one.gossip.view().members.get('n3')?.meta).toEqual(meta);
    }
    expect(again.gossip.view().self.incarnation).toBe(200);
  });
});

describe('hostile packets', () => {
  test('with arbitrary bytes change nothing and stop nothing', async () => {
    const nodes = await pool.form(2);
    const before = nodes.map(({ gossip }) => gossip.view());
    const to = { addr: '10.0.0.1', port: POOL_PORT };
    const garbage = fc.uint8Array({ maxLength: 300 });
    await fc.assert(
      fc.property(
        fc.constantFrom(0, 1, 2, 3, 4, 5, 7, 8, 9, 11, 12, 244),
        garbage,
        (type, bytes) => {
          pool.network.inject(unknownSender, to, Uint8Array.of(type, ...bytes));
          pool.network.inject(unknownSender, to, bytes);
        },
      ),
      { numRuns: 500, seed: 4 },
    );
    await pool.clock.run(20_000);
    expect(nodes.map(({ gossip }) => gossip.view())).toEqual(before);
    // The number of reported problems is bounded, however many packets arrive.
    expect(nodes[0]?.problems.length).toBeLessThanOrEqual(20);
  });

  test.each<{ what: string; message: Alive; code: string }>([
    {
      what: 'no sane versions',
      message: alive({ vsn: new Uint8Array(6) }),
      code: 'malformedMember',
    },
    {
      what: 'an address of 5 bytes',
      message: alive({ addr: new Uint8Array(5) }),
      code: 'malformedMember',
    },
    {
      what: 'an application version that breaks every exchange',
      message: alive({ vsn: Uint8Array.of(1, 5, 2, 2, 5, 5) }),
      code: 'incompatibleVersions',
    },
  ])('a node with $what is not admitted', async ({ message, code }) => {
    const [first] = await pool.form(2);
    inject([message]);
    expect(first && aliveNames(first)).toEqual(['n1', 'n2']);
    const codes = first?.problems.map((problem) => problem.code) ?? [];
    // A message that the decoder rejects never reaches the membership code.
    expect([[code], ['malformedPacket']]).toContainEqual(codes);
  });

  test('cannot add unresponsive nodes, or trigger unlimited probes', async () => {
    const node = await pool.start('n1');
    for (let index = 0; index < 1000; index += 1) inject([alive({ node: `x${index}` })]);
    expect(pool.network.packets).toHaveLength(256);
    await pool.clock.run(5000);
    expect(node.gossip.view().members.size).toBe(1);
    await pool.start('n2', { bootstrap: ['10.0.0.1'] });
    await pool.clock.run(1000);
    expect(await packetsPerSecond()).toBeGreaterThan(3.8);
  });

  test('cannot add more responsive nodes than the limit', async () => {
    const first = await pool.start('n1', { settings: { maxNodes: 2 } });
    for (const name of ['n2', 'n3']) await pool.start(name, { bootstrap: ['10.0.0.1'] });
    await pool.clock.run(1000);
    expect(first.gossip.view().members.size).toBe(2);
    expect(first.problems.map(({ code }) => code)).toEqual(['tooManyNodes']);
  });

  test('port 0 means our own port', async () => {
    await pool.start('n1');
    inject([alive({ port: 0 })]);
    expect(pool.network.packets[0]?.to).toEqual({ addr: '10.9.9.1', port: POOL_PORT });
  });

  test('an address in IPv6 form is forwarded unchanged', async () => {
    const nodes = await pool.form(2);
    await pool.start('x', { addr: '10.9.9.1' });
    const addr = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 10, 9, 9, 1);
    inject([alive({ addr, port: POOL_PORT })]);
    await pool.clock.run(100);
    expect(nodes[1]?.gossip.view().members.get('x')?.addr).toBe('10.9.9.1');
    // Peers treat the 4-byte form of the same address as a different address.
    const short = Uint8Array.of(10, 9, 9, 1);
    inject([alive({ addr: short, port: POOL_PORT, incarnation: 2 })], '10.0.0.2');
    expect(nodes[1]?.problems.map(({ code }) => code)).toContain('nameConflict');
  });
});

describe('hostile streams', () => {
  const ask = async (chunks: readonly Uint8Array[]) => {
    const network = pool.network;
    const host = network.transport({ addr: '10.9.9.9', port: 0 });
    await host.start({
      onPacket: () => {},
      onStream: () => ({ onData() {}, onClose() {} }),
      onProblem() {},
    });
    const answer: number[] = [];
    let closed = false;
    const stream = host.openStream(
      { addr: '10.0.0.1', port: POOL_PORT },
      {
        onData: (chunk) => answer.push(...chunk),
        onClose: () => {
          closed = true;
        },
      },
    );
    for (const chunk of chunks) stream.write(chunk);
    await pool.clock.run(11_000);
    await host.stop();
    return { answer, closed };
  };

  test('that stay idle or incomplete are closed after a timeout', async () => {
    const node = await pool.start('n1');
    expect(await ask([])).toEqual({ answer: [], closed: true });
    expect(await ask([Uint8Array.of(6, 0x83)])).toEqual({ answer: [], closed: true });
    expect(aliveNames(node)).toEqual(['n1']);
  });

  test('of garbage get an error response', async () => {
    await pool.start('n1');
    const { answer, closed } = await ask([Uint8Array.of(99, 1, 2, 3)]);
    expect([answer[0], closed]).toEqual([9, true]);
  });

  test('that stay idle do not block a real request, however many there are', async () => {
    await pool.start('n1', { settings: { maxStreams: 2, compress: false } });
    const request = encodeStream({ type: 'ping', seqNo: 3, node: 'n1' }, { role: 'dialler' });
    const idle = Array.from({ length: 20 }, () => ask([]));
    const results = await Promise.all([...idle, ask([request])]);
    expect(results.at(-1)?.answer[0]).toBe(2);
    expect(results.every(({ closed }) => closed)).toBe(true);
  });

  test('with an incompatible node add no nodes at all', async () => {
    const node = await pool.start('n1');
    const wrong = Uint8Array.of(1, 5, 2, 2, 5, 5);
    const record = (name: string, vsn: Uint8Array): PushPullNode => ({
      name,
      addr: Uint8Array.of(10, 9, 9, 1),
      port: 1,
      meta: null,
      incarnation: 1,
      state: 'alive',
      vsn,
    });
    const nodes = [record('good', plainVsn), record('bad', wrong)];
    const userState = new Uint8Array(0);
    await ask([
      encodeStream({ type: 'pushPull', join: true, nodes, userState }, { role: 'dialler' }),
    ]);
    expect(aliveNames(node)).toEqual(['n1']);
    expect(node.problems.map(({ code }) => code)).toEqual(['incompatibleVersions']);
  });
});
