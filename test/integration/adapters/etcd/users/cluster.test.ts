import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { plainErrorOf } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { callE2d, callE2dJson } from '../../../../support/call-e2d.ts';
import { killPoints } from '../../../../support/samples.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { AuthCluster } from './guarded-cluster.ts';

async function codeOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'ok',
    (error) => plainErrorOf(error).code,
  );
}

/** The tests run in order on one cluster. */
describe('a cluster that enables authentication', () => {
  let authCluster: AuthCluster;
  let members: readonly string[];
  const node = (index: number) => authCluster.cluster.node(index);
  const auth = (action: string, ...more: readonly string[]) =>
    callE2dJson('etcd', 'auth', action, ...more, ...authCluster.ownFlags(node(0)));

  beforeAll(async () => {
    authCluster = new AuthCluster();
    authCluster.cluster.start();
    members = await authCluster.isWhole();
    await authCluster.isRegistered();
  });
  afterAll(() => authCluster.destroy());

  test('completes it although every attempt but the last is killed', async () => {
    const steps: string[] = [];
    const killedAt = killPoints([2, 4, 5]);
    for (const [run, step] of killedAt.entries()) {
      const announced = await authCluster.enableKilledAt(step, node(run));
      // The last step was announced but not taken, so the next attempt announces it again.
      steps.push(...announced.slice(0, -1));
      expect(await auth('status')).toMatchObject({ enabled: false });
    }
    const enabled = { enabled: true, wasEnabled: false, e2dUsers: ['etcd client'] };
    expect(await auth('enable')).toEqual(enabled);
    const taken = killedAt.reduce((sum, step) => sum + step - 1, 0);
    expect(steps).toHaveLength(taken);
    expect(new Set(steps).size).toBe(taken);
    expect(await auth('status')).toMatchObject({
      enabled: true,
      users: [
        { user: 'etcd client', roles: ['e2d', 'root'] },
        { user: 'root', roles: ['root'] },
      ],
    });
  });

  test('gives an ordinary user access only to its prefix', async () => {
    const added = await callE2d(
      'etcd',
      'user-add',
      'shop',
      '/shop/',
      ...authCluster.ownFlags(node(0)),
    );
    expect(added).toEqual({ exit: 0, out: '', err: '' });
    for (const at of authCluster.cluster.nodes) {
      const shop = await authCluster.as('shop', at);
      expect(await codeOf(shop.put('/shop/a', 'kept'))).toBe('ok');
      expect((await shop.get('/shop/a'))?.value).toBe('kept');
      expect(await codeOf(shop.put('/shop', 'x'))).toBe('permission');
      expect(await codeOf(shop.get('/_e2d/cluster'))).toBe('permission');
      expect(await codeOf(shop.remove(members[0] ?? ''))).toBe('permission');
    }
    const unknownUser = await authCluster.as('nobody', node(0));
    expect(await codeOf(unknownUser.get('/shop/a'))).toBe('permission');
  });

  test('keeps a member whose e2d has no etcd user, and admits it with --e2d-user', async () => {
    const { tls } = authCluster;
    const pair = tls.authority.issue('stranger', [], { usages: ['client'] });
    const asAnonymous = tls.pairFlags('client', tls.pairFiles('stranger', pair));
    await node(2).stop();
    const from = node(2).log.length;
    node(2).start(...asAnonymous);
    await node(2).hasLogged(/denies e2d access/, 30_000, from);
    await node(2).hasLogged(/use a --client-cert whose CN is a user/, 5_000, from);

    const enabled = await auth('enable', '--e2d-user', 'stranger', ...asAnonymous);
    expect(enabled).toMatchObject({ wasEnabled: true, e2dUsers: ['etcd client', 'stranger'] });
    expect(await authCluster.isWhole()).toEqual(members);
  });

  test('replaces a member that has lost its disk', async () => {
    await node(1).killBoth();
    await node(1).loseDisk();
    node(1).start();
    const after = await waitUntil(
      async () => {
        const ids = await authCluster.isWhole();
        return ids.some((id) => !members.includes(id)) ? ids : null;
      },
      { what: 'the lost member is replaced', withinMs: 60_000 },
    );
    expect(after.filter((id) => !members.includes(id))).toHaveLength(1);
    members = after;
  });

  test('can have its snapshots taken and restore-tested', async () => {
    const flags = [...authCluster.ownFlags(node(0)), ...authCluster.storeFlags];
    const { record } = await callE2dJson('snapshot', 'save', ...flags);
    const { id } = record as { readonly id: string };
    const { verdicts } = await callE2dJson(
      'snapshot',
      'verify',
      '--restore',
      id,
      ...authCluster.storeFlags,
    );
    expect(verdicts).toEqual([
      expect.objectContaining({
        id,
        sound: true,
        sentence: expect.stringMatching(/\d+ keys; verified up to revision \d+/),
      }),
    ]);
  });

  test('still has authentication after a restore from total loss', async () => {
    const revision = Number(await (await authCluster.as('shop', node(0))).put('/shop/a', 'last'));
    const { cluster } = authCluster;
    const { lineage } = await authCluster.shelf.hasSnapshot(revision, { cluster });
    await Promise.all(authCluster.cluster.nodes.map((one) => one.killBoth()));
    await Promise.all(authCluster.cluster.nodes.map((one) => one.loseDisk()));
    authCluster.cluster.start();
    expect((await authCluster.isWhole()).some((id) => members.includes(id))).toBe(false);
    const root = await authCluster.as('root', node(0));
    const marker = async () => JSON.parse((await root.get('/_e2d/snapshot'))?.value ?? '{}');
    await expect.poll(marker).toMatchObject({ from: lineage });
    const shop = await authCluster.as('shop', node(1));
    expect((await shop.get('/shop/a'))?.value).toBe('last');
    expect(await codeOf(shop.get('/_e2d/snapshot'))).toBe('permission');
    await authCluster.isRegistered();
  });
});
