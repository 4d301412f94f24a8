import { randomBytes } from 'node:crypto';
import { firstValueFrom, timeout } from 'rxjs';
import { afterEach, describe, expect, test } from 'vitest';
import { ipToBytes } from '../../../../src/adapters/gossip/address.ts';
import { createGossip, type Gossip } from '../../../../src/adapters/gossip/gossip.ts';
import type { GossipEvent } from '../../../../src/adapters/gossip/view.ts';
import { Keyring } from '../../../../src/adapters/gossip/wire/keyring.ts';
import { encodePacket } from '../../../support/encode-packet.ts';
import { LoopbackBlock } from '../../../support/loopback.ts';
import { sendDatagram } from '../../../support/send-datagram.ts';
import { SERF_PORT, SerfAgent, type SerfAgentOptions } from '../../../support/serf-agent.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** The protocol versions that a node must announce to join serf agents. */
const serfVersions = { min: 2, max: 5, current: 5 };

/** Stops everything that a test started, even if the test failed. */
const cleanups: (() => Promise<unknown>)[] = [];

afterEach(async () => {
  await Promise.all(cleanups.splice(0).map((cleanup) => cleanup()));
});

async function startAgent(options: SerfAgentOptions): Promise<SerfAgent> {
  const started = await SerfAgent.start(options);
  cleanups.push(() => started.kill());
  return started;
}

interface LocalNode {
  readonly gossip: Gossip;
  readonly events: GossipEvent[];
  readonly addr: string;
}

async function startLocalNode(
  addr: string,
  bootstrap: string,
  keyring?: Keyring,
): Promise<LocalNode> {
  const gossip = createGossip({
    name: 'ours',
    bind: { addr, port: SERF_PORT },
    bootstrap: [`${bootstrap}:${SERF_PORT}`],
    meta: new TextEncoder().encode('first'),
    keyring,
    settings: { delegate: serfVersions },
  });
  const events: GossipEvent[] = [];
  gossip.events$.subscribe((event) => events.push(event));
  cleanups.push(() => gossip.stop());
  await gossip.start();
  return { gossip, events, addr };
}

async function waitForState({ gossip }: LocalNode, name: string, state: string, withinMs = 20_000) {
  await waitUntil(() => gossip.view().members.get(name)?.state === state, {
    what: `our node sees ${name} ${state}`,
    withinMs,
    everyMs: 5,
    explain: () => JSON.stringify([...gossip.view().members.values()]),
  });
}

describe.each([
  { kind: 'in the clear', keyBytes: 0 },
  { kind: 'with AES-128', keyBytes: 16 },
  { kind: 'with AES-256', keyBytes: 32 },
])('with serf agents $kind', ({ keyBytes }) => {
  const key = randomBytes(keyBytes);
  const keyring = () => (keyBytes === 0 ? undefined : new Keyring([key]));
  const serfKey = keyBytes === 0 ? {} : { key: key.toString('base64') };

  test('each side sees the other join with its metadata, and leave', async () => {
    const block = new LoopbackBlock();
    const [firstAddr, secondAddr] = [block.next(), block.next()];
    const first = await startAgent({
      name: 'serf1',
      addr: firstAddr,
      tags: { dc: 'x' },
      ...serfKey,
    });
    const node = await startLocalNode(block.next(), firstAddr, keyring());
    const second = await startAgent({
      name: 'serf2',
      addr: secondAddr,
      join: `${firstAddr}:${SERF_PORT}`,
      ...serfKey,
    });
    await first.waitForStatus('ours', 'alive');
    await second.waitForStatus('ours', 'alive');
    await waitForState(node, 'serf1', 'alive');
    await waitForState(node, 'serf2', 'alive');
    // A serf agent's metadata is its tags: ff, then a msgpack map.
    const tags = node.gossip.view().members.get('serf1')?.meta;
    expect(tags?.[0]).toBe(0xff);
    expect(Buffer.from(tags ?? []).toString('latin1')).toContain('dc');
    const hasRole = (role: string) => (members: readonly { name: string; tags: object }[]) =>
      members.some(
        ({ name, tags: seen }) => name === 'ours' && 'role' in seen && seen.role === role,
      );
    await second.waitFor(hasRole('first'), 'our metadata is there');

    node.gossip.setMetadata(new TextEncoder().encode('second'));
    await first.waitFor(hasRole('second'), 'our new metadata is there', 2000);
    await second.waitFor(hasRole('second'), 'our new metadata is there', 2000);

    await second.leave();
    await waitForState(node, 'serf2', 'left');
    expect(await node.gossip.leave(60_000)).toBe(true);
    await node.gossip.stop();
    // We do not send serf's leave intent, so serf shows our leave as a failure, but immediately.
    await first.waitForStatus('ours', 'failed', 2000);
  });

  test('each side detects that the other was killed, and sees it return', async () => {
    const block = new LoopbackBlock();
    const [firstAddr, secondAddr, ourAddr] = [block.next(), block.next(), block.next()];
    const first = await startAgent({ name: 'serf1', addr: firstAddr, ...serfKey });
    const join = `${firstAddr}:${SERF_PORT}`;
    const second = await startAgent({ name: 'serf2', addr: secondAddr, join, ...serfKey });
    const node = await startLocalNode(ourAddr, firstAddr, keyring());
    await second.waitForStatus('ours', 'alive');
    await waitForState(node, 'serf2', 'alive');

    const killedAt = performance.now();
    await second.kill();
    // The upper limit counts timer ticks, so a stall of this process does not add to it.
    let runningMs = 0;
    const ticker = setInterval(() => {
      runningMs += 50;
    }, 50);
    await waitForState(node, 'serf2', 'failed').finally(() => clearInterval(ticker));
    expect(performance.now() - killedAt).toBeGreaterThan(4000);
    expect(runningMs).toBeLessThan(10_000);
    expect(node.events.map(({ type }) => type)).toContain('suspected');

    await startAgent({ name: 'serf2', addr: secondAddr, join, ...serfKey });
    await waitForState(node, 'serf2', 'alive');

    await node.gossip.stop();
    await first.waitForStatus('ours', 'failed');
    await startLocalNode(ourAddr, firstAddr, keyring());
    await first.waitForStatus('ours', 'alive', 5000);
  });

  test('a paused agent refutes its suspicion, and so does our node', async () => {
    const block = new LoopbackBlock();
    const [firstAddr, ourAddr] = [block.next(), block.next()];
    const first = await startAgent({ name: 'serf1', addr: firstAddr, ...serfKey });
    const node = await startLocalNode(ourAddr, firstAddr, keyring());
    await first.waitForStatus('ours', 'alive');
    await waitForState(node, 'serf1', 'alive');
    const before = node.gossip.view().members.get('serf1')?.incarnation ?? 0;

    first.signal('SIGSTOP');
    await waitForState(node, 'serf1', 'suspect');
    first.signal('SIGCONT');
    await waitForState(node, 'serf1', 'alive');
    expect(node.gossip.view().members.get('serf1')?.incarnation).toBeGreaterThan(before);
    expect(node.events.map(({ type }) => type)).not.toContain('failed');

    // Send serf a false suspicion about our node, which must learn of it and refute it.
    const { incarnation } = node.gossip.view().self;
    const suspicion = { type: 'suspect', node: 'ours', from: 'nobody', incarnation } as const;
    await sendDatagram(
      encodePacket([suspicion], { keyring: keyring() }),
      { addr: firstAddr, port: SERF_PORT },
      block.next(),
    );
    await waitUntil(() => node.gossip.view().self.incarnation > incarnation, {
      what: 'our node refutes',
      withinMs: 5000,
      everyMs: 5,
    });
    await first.waitForStatus('ours', 'alive', 2000);
    expect(first.log).not.toContain('EventMemberFailed');
  });
});

describe('an incompatible serf pool', () => {
  test('a wrong key is reported once, and neither side admits the other', async () => {
    const block = new LoopbackBlock();
    const firstAddr = block.next();
    const first = await startAgent({
      name: 'serf1',
      addr: firstAddr,
      key: randomBytes(32).toString('base64'),
    });
    const gossip = createGossip({
      name: 'ours',
      bind: { addr: block.next(), port: SERF_PORT },
      bootstrap: [`${firstAddr}:${SERF_PORT}`],
      keyring: new Keyring([randomBytes(32)]),
      settings: { delegate: serfVersions },
    });
    cleanups.push(() => gossip.stop());
    const problems: string[] = [];
    gossip.problems$.subscribe(({ code, message }) => problems.push(`${code}: ${message}`));
    await gossip.start();
    await waitUntil(() => first.log.split('No installed keys').length > 4, {
      what: 'serf has rejected our node several times',
      withinMs: 10_000,
      explain: () => first.log,
    });
    expect(problems.filter((problem) => problem.startsWith('wrongKey'))).toHaveLength(1);
    expect([...gossip.view().members.keys()]).toEqual(['ours']);
    expect((await first.members()).map(({ name }) => name)).toEqual(['serf1']);
  });

  test('wrong protocol versions are refused with the reason', async () => {
    const block = new LoopbackBlock();
    const firstAddr = block.next();
    const first = await startAgent({ name: 'serf1', addr: firstAddr });
    const gossip = createGossip({
      name: 'ours',
      bind: { addr: block.next(), port: SERF_PORT },
      bootstrap: [`${firstAddr}:${SERF_PORT}`],
      settings: { delegate: { min: 0, max: 0, current: 0 } },
    });
    cleanups.push(() => gossip.stop());
    const refused = firstValueFrom(gossip.problems$.pipe(timeout(10_000)));
    await gossip.start();
    expect((await refused).message).toMatch(/application protocol version/);
    expect([...gossip.view().members.keys()]).toEqual(['ours']);
    expect((await first.members()).map(({ name }) => name)).toEqual(['serf1']);
    expect(ipToBytes(firstAddr)).toHaveLength(4);
  });
});
