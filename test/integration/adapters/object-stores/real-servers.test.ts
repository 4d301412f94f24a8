import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openStore } from '../../../../src/adapters/object-stores/open-store.ts';
import { lastRevisionIn } from '../../../../src/cluster/backup/change-log/segments/list-change-logs.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { defaultBounds, describeStoreContract, textOf } from '../../../support/store-contract.ts';
import {
  azurite,
  moto,
  type StoreServer,
  type StoreServerKind,
  seaweedFs,
} from '../../../support/store-servers/store-servers.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { noSettings } from './s3-fixture.ts';

/** Runs the contract on a server. Returns a function that opens an empty store there. */
function describeServer(kind: StoreServerKind, traits: { verifiesChecksums?: boolean } = {}) {
  let server: StoreServer;
  beforeAll(async () => {
    server = await kind.start();
    for (const [variable, value] of Object.entries(server.env)) vi.stubEnv(variable, value);
    return server.stop;
  });
  afterAll(() => void vi.unstubAllEnvs());

  const openEmpty = async () => {
    const url = `${server.url}/${randomUUID()}/etcd`;
    const { s3Endpoint: endpoint } = server;
    return { url, endpoint, ...(await openStore(url, { s3: { ...noSettings, endpoint } })) };
  };
  const make = async () => ({ store: (await openEmpty()).objects, end: async () => undefined });
  describeStoreContract(kind.name, make, traits);

  test('does not mistake the directory of the store for a single snapshot', async () => {
    const { objects, single } = await openEmpty();
    onTestFinished(() => objects.close());
    await objects.create('a/x', textOf('x'), defaultBounds());
    expect(await single(defaultBounds())).toBeNull();
  });
  return openEmpty;
}

describe.skipIf(!moto.isInstalled)('moto', () => {
  describeServer(moto, { verifiesChecksums: false });
});

describe.skipIf(!azurite.isInstalled)('Azurite', () => {
  describeServer(azurite);
});

describe.skipIf(!seaweedFs.isInstalled)('SeaweedFS', () => {
  const openEmpty = describeServer(seaweedFs);

  test('restores the writes after the first snapshot when the node has crashed', async () => {
    const { url, endpoint, objects } = await openEmpty();
    onTestFinished(() => objects.close());
    const store = ['--snapshot-backup-url', url, '--s3-endpoint', String(endpoint)];
    const cluster = new TestCluster({ size: 1, flags: [...store, '--backup-delay', '1s'] });
    onTestFinished(() => cluster.destroy());
    await cluster.startHealthy();
    const node = cluster.node(0);
    const stored = () => objects.list('', defaultBounds());
    const waitOptions = { withinMs: 120_000, everyMs: 250, explain: () => cluster.explain() };
    await waitUntil(async () => (await stored()).some(({ key }) => key.endsWith('.meta')), {
      what: 'the first snapshot is stored',
      ...waitOptions,
    });
    for (const round of ['first', 'second']) {
      let revision = 0;
      for (const key of ['a', 'b', 'c']) {
        revision = await node.gateway.put(`/data/${round}/${key}`, key, 30_000);
      }
      await waitUntil(async () => lastRevisionIn(await stored()) >= revision, {
        what: `revision ${revision} is in the change log`,
        ...waitOptions,
      });
    }
    const written = await node.gateway.list('/data/');
    await node.killBoth();
    await node.loseDisk();

    const restored = await node.run(
      ...['snapshot', 'restore', 'latest', '--yes', ...store],
      ...['--name', String(node.name), '--host', node.host],
    );
    expect(restored.code, restored.stderr).toBe(0);
    node.start();
    await cluster.isHealthy();
    expect(written).toHaveLength(6);
    expect(await node.gateway.list('/data/')).toEqual(written);
  });
});
