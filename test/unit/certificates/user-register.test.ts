import { describe, expect, test } from 'vitest';
import { keepUserKnown, tellRefusals, userOf } from '../../../src/certificates/user-register.ts';
import type { EndpointTls } from '../../../src/etcd/client/connection.ts';
import { EtcdFault } from '../../../src/etcd/client/etcd-fault.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { scriptedEndpoint } from '../etcd/scripted-endpoint.ts';

const authority = new CertificateAuthority();
const shownAs = (user: string): EndpointTls => ({
  certificate: Buffer.from(authority.issue(user, []).certificate),
});
const server = Buffer.from(authority.issue('server', []).key);
const serverKey = async () => server;
const [client, renewed] = [shownAs('etcd client'), shownAs('renewed')];

test('a certificate makes its holder the user of its CN, and nobody without one', () => {
  expect(userOf(client.certificate)).toBe('etcd client');
  expect(userOf(shownAs('').certificate)).toBe('');
  expect(userOf(Buffer.from('no certificate'))).toBe('');
  expect(userOf(undefined)).toBe('');
});

/** Lets all that waits for nothing but its turn go on. */
const settled = () => new Promise((resolve) => setImmediate(resolve));

describe('an e2d tells the cluster as whom it asks', () => {
  function registering(fault: EtcdFault | null = null) {
    const stored = new Map<string, string>();
    const said: string[] = [];
    const world = { shown: client, fault, puts: 0 };
    const own = scriptedEndpoint('https://a:2379', {
      get: async (key) => {
        if (world.fault !== null) throw world.fault;
        const value = stored.get(key);
        return value === undefined ? null : { key, value, createRevision: '1', modRevision: '1' };
      },
      put: async (key, value) => {
        world.puts += 1;
        stored.set(key, value);
        return String(world.puts);
      },
    });
    const tell = (_: object, sentence: string) => void said.push(sentence);
    const log = { info: tell, warn: tell } as never;
    const timers = new Map<object, { readonly atMs: number; readonly run: () => void }>();
    let nowMs = 0;
    const clock = {
      nowMs: () => nowMs,
      setTimeout: (run: () => void, delayMs: number) => {
        const timer = {};
        timers.set(timer, { atMs: nowMs + delayMs, run });
        return timer;
      },
      clearTimeout: (timer: unknown) => void timers.delete(timer as object),
    };
    const ending = new AbortController();
    const member = { id: 'm1', name: 'n1' };
    const parts = { shown: () => world.shown, serverKey, own, clock, log };
    const ended = keepUserKnown(parts, member, ending.signal).catch((reason) => reason);
    /** What is begun by then has ended when this resolves. */
    const passed = async (untilMs: number) => {
      await settled();
      while (nowMs < untilMs) {
        nowMs += 1_000;
        for (const [timer, { atMs, run }] of timers) {
          if (atMs <= nowMs && timers.delete(timer)) run();
        }
        await settled();
      }
    };
    const end = () => {
      ending.abort(new Error('enough'));
      return ended;
    };
    return { stored, said, world, passed, end };
  }

  test('once, and again when its certificate is another', async () => {
    const { stored, said, world, passed } = registering();
    await passed(50_000);
    const entries = () =>
      [...stored].map(([key, value]) => {
        const { user, node } = JSON.parse(value);
        return [key, user, node];
      });
    const told = (user: string) => [['/_e2d/users/m1', user, 'n1']];
    expect(entries()).toEqual(told('etcd client'));
    expect(world.puts).toBe(1);
    world.shown = renewed;
    await passed(60_000);
    expect(entries()).toEqual(told('renewed'));
    expect(said).toEqual(
      Array(2).fill('e2d is known to the cluster by the CN of its certificate.'),
    );
  });

  test('writing nothing where it is there already', async () => {
    const { world, passed } = registering();
    await passed(200_000);
    expect(world.puts).toBe(1);
  });

  test('again where somebody else has written over it', async () => {
    const { stored, world, passed } = registering();
    await passed(0);
    stored.set('/_e2d/users/m1', JSON.stringify({ user: 'mallory', node: 'n1' }));
    await passed(70_000);
    expect(world.puts).toBe(2);
    expect([...stored.values()].join()).toContain('etcd client');
  });

  test('saying once why it cannot, and trying again every ten seconds', async () => {
    const { said, world, passed } = registering(new EtcdFault('permission', 'permission denied'));
    await passed(11_000);
    expect(said).toEqual(['e2d cannot write to the cluster as its user.']);
    world.fault = null;
    await passed(19_000);
    expect(world.puts).toBe(0);
    await passed(20_000);
    expect(world.puts).toBe(1);
    expect(said).toHaveLength(2);
  });

  test('saying nothing of an etcd that does not answer', async () => {
    const { said, passed } = registering(new EtcdFault('no-leader', 'no leader'));
    await passed(30_000);
    expect(said).toEqual([]);
  });

  test('and no more after its end', async () => {
    const { world, passed, end } = registering();
    await passed(0);
    world.shown = renewed;
    expect(await end()).toMatchObject({ message: 'enough' });
    await passed(60_000);
    expect(world.puts).toBe(1);
  });
});

test('refusals are told at once and then once a minute, and other faults not at all', () => {
  const told: unknown[] = [];
  let nowMs = 0;
  const tell = tellRefusals({
    clock: { nowMs: () => nowMs },
    log: { warn: ({ fault }: { fault: string }) => told.push(fault) } as never,
  });
  const refused = new EtcdFault('permission', 'refused');
  tell(new EtcdFault('unavailable', 'away'));
  expect(told).toEqual([]);
  tell(refused);
  nowMs = 59_999;
  tell(refused);
  expect(told).toEqual(['refused']);
  nowMs = 60_000;
  tell(new EtcdFault('unauthenticated', 'unknown'));
  expect(told).toEqual(['refused', 'unknown']);
});
