import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { plainErrorOf } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { hasJsonGateway } from '../../../../../src/adapters/etcd/client/json-gateway.ts';
import { addUser } from '../../../../../src/adapters/etcd/users/add-user.ts';
import { registerE2dUser } from '../../../../../src/adapters/etcd/users/e2d-users.ts';
import { type EnableAuth, enableAuth } from '../../../../../src/adapters/etcd/users/enable-auth.ts';
import { prefixRange } from '../../../../../src/adapters/etcd/users/key-range.ts';
import { serverKeyOf } from '../../../../../src/adapters/etcd/users/server-key.ts';
import type { Permission } from '../../../../../src/adapters/etcd/users/user-admin.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { AuthEtcd, type AuthEtcdOptions } from './guarded-etcd.ts';

const bounds = { timeoutMs: 5_000 };

async function startAuthEtcd(options?: AuthEtcdOptions): Promise<AuthEtcd> {
  const etcd = await AuthEtcd.start(options);
  onTestFinished(() => etcd.stop());
  return etcd;
}

function request(etcd: AuthEtcd, overrides: Partial<EnableAuth> = {}): EnableAuth {
  const ownUser = overrides.ownUser ?? 'etcd peer';
  return {
    endpoint: etcd.as(ownUser),
    admin: etcd.admin(ownUser),
    asE2d: (url) => etcd.as(ownUser, url),
    asAnonymous: (url) => etcd.as(null, url),
    hasJsonGateway: (url) => hasJsonGateway(url, etcd.tls(ownUser), bounds),
    serverKeyAt: (url) => serverKeyOf(url, etcd.tls(ownUser), bounds),
    ownUser,
    moreUsers: [],
    bounds,
    onStep: () => undefined,
    ...overrides,
  };
}

/** Registers the user as each member's e2d does. With another key, it simulates an impostor. */
async function register(
  { serverKey: own }: AuthEtcd,
  endpoint: EtcdEndpoint,
  user: string,
  serverKey: Buffer | string = own,
): Promise<void> {
  for (const { id, name } of (await endpoint.memberList()).members) {
    await registerE2dUser(endpoint, id, { user, node: name, serverKey, bounds });
  }
}

async function codeOf(result: Promise<unknown>): Promise<string> {
  return result.then(
    () => 'ok',
    (error) => plainErrorOf(error).code,
  );
}

describe('etcd with authentication', () => {
  let etcd: AuthEtcd;
  /** The number of runs that were needed, given that each is killed after one step. */
  let runs = 0;

  beforeAll(async () => {
    etcd = await AuthEtcd.start();
    await register(etcd, etcd.as('etcd peer'), 'etcd peer');
    await etcd.as('etcd peer').put('/foreign', 'value');
  });
  afterAll(() => etcd.stop());

  test('is set up by runs that each die after one step, and never locks e2d out', async () => {
    const steps: string[] = [];
    for (let isDone = false; !isDone && runs < 30; runs += 1) {
      let taken = 0;
      const onStep = (message: string) => {
        taken += 1;
        if (taken > 1) throw new Error('killed');
        steps.push(message);
      };
      isDone = await enableAuth(request(etcd, { onStep })).then(
        () => true,
        (error: Error) => {
          if (error.message !== 'killed') throw error;
          return false;
        },
      );
      expect(await codeOf(etcd.as('etcd peer').put('/_e2d/alive', 'yes'))).toBe('ok');
    }
    expect(steps.at(-1)).toMatch(/enabling authentication/);
    expect(new Set(steps).size).toBe(steps.length);
    expect(steps.length).toBe(runs);
    expect(await etcd.admin('etcd peer').isEnabled()).toBe(true);
    expect(await etcd.admin('etcd peer').rolesOf('etcd peer')).toEqual(['e2d', 'root']);
    expect(await etcd.admin('root').rolesOf('root')).toEqual(['root']);
  });

  test('is left unchanged by another run, except for new users', async () => {
    const steps: string[] = [];
    const onStep = (message: string) => steps.push(message);
    const again = await enableAuth(request(etcd, { onStep }));
    expect({ again, steps }).toEqual({
      again: { wasEnabled: true, e2dUsers: ['etcd peer'] },
      steps: [],
    });
    const more = await enableAuth(request(etcd, { moreUsers: ['other'], onStep }));
    expect(more.e2dUsers).toEqual(['etcd peer', 'other']);
    expect(steps).toHaveLength(3);
    expect(await codeOf(etcd.as('other').put('/_e2d/x', ''))).toBe('ok');
  });

  test('does not grant root to an impostor that registers as a member’s e2d', async () => {
    const { key } = etcd.tls('mallory');
    await register(etcd, etcd.as('etcd peer'), 'mallory', key);
    expect((await enableAuth(request(etcd))).e2dUsers).toEqual(['etcd peer']);
    expect(await etcd.admin('etcd peer').rolesOf('mallory')).toBeNull();
    await register(etcd, etcd.as('etcd peer'), 'etcd peer');
  });

  test('answers health checks from an unknown user, and refuses everything else', async () => {
    const unknownUser = etcd.as('nobody');
    expect(await codeOf(unknownUser.linearizableRead())).toBe('ok');
    expect(await codeOf(unknownUser.serializableRead())).toBe('ok');
    await expect(unknownUser.get('/foreign')).rejects.toMatchObject({
      code: 'permission',
      message: expect.stringContaining('use a --client-cert whose CN is a user'),
    });
    expect(await codeOf(unknownUser.remove('1'))).toBe('unauthenticated');
    expect(await codeOf(unknownUser.hashKv(1))).toBe('unauthenticated');
    const { signal } = new AbortController();
    expect(await codeOf(unknownUser.snapshot({ signal }))).toBe('unauthenticated');
    expect(await etcd.admin('nobody').isEnabled()).toBe(true);
  });

  test('allows all operations that e2d needs', async () => {
    const e2d = etcd.as('etcd peer');
    const { revision, memberId } = await e2d.status();
    expect((await e2d.hashKv(revision)).revision).toBe(revision);
    const abort = new AbortController();
    expect((await e2d.snapshot({ signal: abort.signal })).totalBytes).toBeGreaterThan(0);
    abort.abort();
    const added = await e2d.addLearner(['http://127.0.0.1:1']);
    expect(await codeOf(e2d.promote(added.memberId))).toBe('learner-not-ready');
    expect((await e2d.remove(added.memberId)).members.map(({ id }) => id)).toEqual([memberId]);
    const lease = await e2d.grantLease(10);
    await e2d.transact({
      conditions: [{ key: '/_e2d/lock', createRevision: '0' }],
      success: [{ kind: 'put', key: '/_e2d/lock', value: '', leaseId: lease }],
    });
    await e2d.revokeLease(lease);
    expect(await e2d.get('/_e2d/lock')).toBeNull();
  });

  test('gives an added user access only to its prefix', async () => {
    const admin = etcd.admin('etcd peer');
    await addUser(admin, { user: 'shop', prefix: '/shop/' }, bounds);
    const shop = etcd.as('shop');
    expect(await codeOf(shop.put('/shop/a', '1'))).toBe('ok');
    expect(await codeOf(shop.put('/shop0', '1'))).toBe('permission');
    expect(await codeOf(shop.put('/sho', '1'))).toBe('permission');
    expect(await codeOf(shop.get('/_e2d/cluster'))).toBe('permission');
    await expect(addUser(admin, { user: 'shop', prefix: '/shop/' }, bounds)).rejects.toMatchObject({
      code: 'E2D_USER_EXISTS',
    });
  });

  test('completes a partly added user, but refuses an existing role with wider access', async () => {
    const admin = etcd.admin('etcd peer');
    await admin.addRole('half');
    await admin.permit('half', { kind: 'readwrite', ...prefixRange('/half/') });
    await admin.addUser('half');
    await addUser(admin, { user: 'half', prefix: '/half/' }, bounds);
    expect(await codeOf(etcd.as('half').put('/half/a', '1'))).toBe('ok');
    const wide: Permission = { kind: 'readwrite', ...prefixRange('/') };
    await admin.addRole('wide');
    await admin.permit('wide', wide);
    await expect(addUser(admin, { user: 'wide', prefix: '/wide/' }, bounds)).rejects.toMatchObject({
      code: 'E2D_USER_EXISTS',
    });
    expect(await admin.rolesOf('wide')).toBeNull();
  });

  test('answers any client again once authentication is disabled', async () => {
    await etcd.admin('etcd peer').disable();
    expect(await etcd.admin('nobody').isEnabled()).toBe(false);
    expect(await codeOf(etcd.as('nobody').get('/foreign'))).toBe('ok');
  });
});

describe('authentication is not enabled, and no user is created, if', () => {
  async function expectRefused(etcd: AuthEtcd, overrides: Partial<EnableAuth>, message: RegExp) {
    await expect(enableAuth(request(etcd, overrides))).rejects.toMatchObject({
      code: 'E2D_AUTH_UNSAFE',
      message: expect.stringMatching(message),
    });
    expect(await etcd.admin('x').users()).toEqual([]);
    expect(await etcd.admin('x').isEnabled()).toBe(false);
  }

  test('an e2d has not registered, has no CN, or has the CN root', async () => {
    const etcd = await startAuthEtcd();
    await expectRefused(
      etcd,
      {},
      /e2d of member m0 has not registered a verified client certificate/,
    );
    await register(etcd, etcd.as('x'), 'mallory', etcd.tls('mallory').key);
    await expectRefused(
      etcd,
      {},
      /e2d of member m0 has not registered a verified client certificate/,
    );
    await expectRefused(etcd, { ownUser: 'root' }, /has the CN root/);
    await expectRefused(etcd, { ownUser: '' }, /has no CN/);
    await register(etcd, etcd.as('x'), 'root');
    await expectRefused(etcd, {}, /has the CN root/);
  });

  test('clients need no certificate', async () => {
    const etcd = await startAuthEtcd({ clientCertAuth: false });
    await register(etcd, etcd.as('x'), 'etcd peer');
    await expectRefused(etcd, {}, /m0 does not require a client certificate/);
  });

  test('a member serves the JSON gateway, which would expose e2d’s permissions', async () => {
    const etcd = await startAuthEtcd({ gateway: true });
    await register(etcd, etcd.as('x'), 'etcd peer');
    await expectRefused(etcd, {}, /m0 serves the JSON gateway/);
  });

  test('a member is down or quorum is lost', async () => {
    const etcd = await startAuthEtcd({ size: 3 });
    const [second, third] = [etcd.cluster.member(1), etcd.cluster.member(2)];
    await register(etcd, etcd.as('x'), 'etcd peer');
    await third.kill();
    const readCode = () => codeOf(etcd.as('x').linearizableRead());
    await waitUntil(async () => (await readCode()) === 'ok', {
      what: 'the other two have a leader',
      withinMs: 20_000,
    });
    await expectRefused(etcd, {}, /m2 is unreachable/);
    await second.kill();
    expect(withoutQuorum).toContain(await codeOf(enableAuth(request(etcd))));

    second.restart();
    third.restart();
    const tryEnable = async () => (await enableAuth(request(etcd))).e2dUsers;
    await waitUntil(tryEnable, { what: 'authentication is enabled', withinMs: 20_000 });
    // A follower forwards a promotion to the leader without the caller's identity, so it keeps
    // retrying until the deadline.
    const promotions = etcd.cluster.clientUrls.map(async (url) => {
      const e2d = etcd.as('etcd peer', url);
      const { memberId, leaderId } = await e2d.status();
      const result = await codeOf(e2d.promote('1', { timeoutMs: 2_000 }));
      return [memberId === leaderId ? 'leader' : 'follower', result];
    });
    expect((await Promise.all(promotions)).sort()).toEqual([
      ['follower', 'deadline'],
      ['follower', 'deadline'],
      ['leader', 'not-found'],
    ]);
    await Promise.all([second.kill(), third.kill()]);
    // With quorum, a permission error counts as healthy. Without quorum, the check must fail.
    expect(withoutQuorum).toContain(await codeOf(etcd.as('nobody').linearizableRead()));
  });
});

const withoutQuorum = ['deadline', 'no-leader'];
