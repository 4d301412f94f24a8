import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { byDropletTags } from '../../../../src/adapters/discovery/digitalocean.ts';
import { byName } from '../../../../src/adapters/discovery/dns.ts';
import { TestCluster } from '../../../support/cluster.ts';

const timeoutSignal = () => AbortSignal.timeout(10_000);

/** A droplet in the API's documented format, without the fields that do not matter here. */
function droplet(address: string, status = 'active', tags = ['etcd', 'prod']) {
  const v4 = [
    { ip_address: '203.0.113.7', netmask: '255.255.240.0', type: 'public' },
    { ip_address: address, netmask: '255.255.240.0', type: 'private' },
  ];
  return { id: 1, name: address, status, tags, networks: { v4, v6: [] } };
}

test('finds droplets that have all tags, across pages, using a token', async () => {
  const server = createServer((request, response) => {
    const own = `http://${request.headers.host}`;
    const isSecond = request.url === '/v2/second';
    const next = {
      pages: { next: `${own}/v2/second`, last: `${own}/v2/second` },
    };
    const body = isSecond
      ? { droplets: [droplet('10.0.0.3'), droplet('10.0.0.4', 'off')], links: {} }
      : { droplets: [droplet('10.0.0.1'), droplet('10.0.0.2', 'active', ['etcd'])], links: next };
    const isAuthorized = request.headers.authorization === 'Bearer dop_v1_x';
    response.writeHead(isAuthorized ? 200 : 401, { 'content-type': 'application/json' });
    response.end(JSON.stringify(isAuthorized ? body : { id: 'unauthorized' }));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const urls = { metadata: url, api: url };
  const find = (token: string) => byDropletTags('etcd,prod', token, urls)(timeoutSignal());
  expect(await find('dop_v1_x')).toEqual(['10.0.0.1', '10.0.0.3', '10.0.0.4']);
  await expect(find('wrong')).rejects.toMatchObject({ code: 'E2D_DISCOVERY' });
});

test('without a tag, finds droplets by this droplet’s own tags that start with e2d', async () => {
  let own: readonly string[] = ['web', 'e2d-orders'];
  const server = createServer((request, response) => {
    const url = new URL(request.url ?? '', 'http://droplet');
    // The metadata service omits the field for a droplet without tags.
    const metadata = { droplet_id: 2756294, region: 'nyc3', ...(own.length > 0 && { tags: own }) };
    const listed = url.searchParams.get('tag_name') === 'e2d-orders' ? [droplet('10.0.0.1')] : [];
    const isOwn = url.pathname === '/metadata/v1.json';
    response.end(JSON.stringify(isOwn ? metadata : { droplets: listed, links: {} }));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const find = byDropletTags('', 'dop_v1_x', { metadata: url, api: url });
  expect(await find(timeoutSignal())).toEqual(['10.0.0.1']);
  own = [];
  await expect(find(timeoutSignal())).rejects.toThrow('no tag that starts with e2d');
});

test('resolves a DNS name to its addresses', async () => {
  expect(await byName('localhost:7981')(timeoutSignal())).toContain('127.0.0.1:7981');
  await expect(byName('nobody.invalid')(timeoutSignal())).rejects.toThrow('nobody.invalid');
});

test('three nodes without bootstrap addresses find each other once discovery lists them', async () => {
  const cluster = new TestCluster({ size: 3, isDiscovered: true });
  onTestFinished(() => cluster.destroy());
  const list = join(cluster.directory, 'addresses');
  const flags = ['--peer-discovery', `exec:cat ${list}`];
  for (const node of cluster.nodes) node.start(...flags);
  await cluster.node(0).hasLogged(/--peer-discovery exec failed/, 20_000);
  writeFileSync(list, cluster.nodes.map(({ host }) => host).join('\n'));
  await cluster.isHealthy();
});
