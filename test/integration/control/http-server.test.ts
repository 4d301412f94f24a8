import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { get, request } from 'node:https';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import type { StatusReport } from '../../../machines/status-report.ts';
import { Catalogue } from '../../../src/backup/catalogue/read-catalogue.ts';
import type { OpenSnapshots } from '../../../src/backup/snapshots/open-snapshots.ts';
import type { Log } from '../../../src/log/create-log.ts';
import { serveHttp } from '../../../src/node/http-server.ts';
import { openWithRetry } from '../../../src/node/keep-open.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { TestCluster } from '../../support/cluster.ts';
import { MemoryStore } from '../../support/memory-store.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { buildRecord, objectsOf } from '../../unit/backup/catalogue/build-entries.ts';
import { degraded } from '../../unit/cli/status-example.ts';

/** The status of a serving node that follows m2. */
const serving: StatusReport = {
  ...degraded,
  etcd: { ...degraded.etcd, alarms: [], memberId: degraded.members[0]?.id ?? null },
};

const nodeOf = (status: () => StatusReport) => ({ status, standsNow: async () => true });

async function served(report: StatusReport) {
  const { address, close } = await serveHttp(
    { host: '127.0.0.1', port: 0 },
    nodeOf(() => report),
  );
  onTestFinished(close);
  return async (path: string, method = 'GET') => {
    const answer = await fetch(`http://${address}${path}`, { method });
    return { status: answer.status, text: await answer.text() };
  };
}

test('serves health routes for load balancers and probes, and metrics for Prometheus', async () => {
  const ask = await served(serving);
  expect((await ask('/metrics?x=1')).text).toMatch(/^e2d_quorum{state="held",.*} 1$/m);
  expect(await ask('/readyz')).toMatchObject({ status: 200 });
  expect(await ask('/member')).toMatchObject({ status: 200 });
  expect(await ask('/leader')).toEqual({ status: 503, text: 'm2 is the leader\n' });
  expect((await ask('/readyz', 'HEAD')).text).toBe('');
  expect((await ask('/readyz', 'POST')).status).toBe(405);
  expect((await ask('/')).text).toMatch(/^GET one of \/metrics, /);
});

test('a warning does not change the status of any health route', async () => {
  const statusesWith = async (warnings: readonly string[]) => {
    const ask = await served({ ...serving, leader: 'm1', warnings });
    const paths = ['/livez', '/startupz', '/readyz', '/leader', '/member'];
    return Promise.all(paths.map(async (path) => (await ask(path)).status));
  };
  expect(await statusesWith([])).toEqual([200, 200, 200, 200, 200]);
  expect(await statusesWith(['any warning'])).toEqual([200, 200, 200, 200, 200]);
});

test('a flood of requests whose responses are never read causes few status reads', async () => {
  let asked = 0;
  const status = () => {
    asked += 1;
    return serving;
  };
  const { address, close } = await serveHttp({ host: '127.0.0.1', port: 0 }, nodeOf(status));
  onTestFinished(close);
  const port = Number(address.split(':')[1]);
  const question = 'GET /metrics HTTP/1.1\r\nHost: e2d\r\n\r\n';
  const flood = Array.from({ length: 300 }, () => {
    const socket = connect(port, '127.0.0.1').pause();
    socket.on('error', () => undefined).write(question.repeat(200));
    return socket;
  });
  onTestFinished(() => flood.forEach((socket) => void socket.destroy()));
  await Promise.all(flood.map((socket) => socket.connecting && once(socket, 'connect')));
  expect((await fetch(`http://${address}/livez`)).status).toBe(200);
  expect(asked).toBeLessThan(20);
});

test('without quorum a node is live but not ready', async () => {
  const ask = await served({ ...serving, quorum: { ...serving.quorum, state: 'lost' } });
  expect([(await ask('/readyz')).status, (await ask('/livez')).status]).toEqual([503, 200]);
});

test('with a dead etcd, /member and /startupz fail but /livez passes', async () => {
  const ask = await served({ ...serving, etcd: { ...serving.etcd, state: 'restarting' } });
  const all = ['/member', '/startupz', '/livez'].map(async (path) => (await ask(path)).status);
  expect(await Promise.all(all)).toEqual([503, 503, 200]);
});

test('operators list, download and request backups over TLS through the CKE-compatible API', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'e2d-http-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const authority = new CertificateAuthority();
  const server = authority.issue('server', ['127.0.0.1']);
  const files = Object.fromEntries(
    Object.entries({
      caCertFile: authority.certificate,
      certFile: server.certificate,
      keyFile: server.key,
    }).map(([name, pem]) => {
      writeFileSync(join(folder, name), pem);
      return [name, join(folder, name)];
    }),
  ) as { caCertFile: string; certFile: string; keyFile: string };
  const record = buildRecord();
  const catalogue = new Catalogue(new MemoryStore(objectsOf(record)).open());
  const orders: string[] = [];
  const taken = { kind: 'taken', id: record.id, revision: 1, storedBytes: 4, atMs: 0 } as const;
  const parts = {
    open: async () => ({ catalogue }) as unknown as OpenSnapshots,
    take: async () => taken,
    onOrder: (by: string) => void orders.push(by),
  };
  const node = { ...nodeOf(() => serving), backups: () => parts };
  const tls = { files, onTrouble: () => undefined };
  const { address, close } = await serveHttp({ host: '127.0.0.1', port: 0 }, node, tls);
  onTestFinished(close);
  const ask = (as: { certificate: string; key: string } | null, path = '', method = 'GET') =>
    new Promise<readonly [number | undefined, string]>((done, fail) => {
      const shown = as === null ? {} : { cert: as.certificate, key: as.key };
      const options = { ca: authority.certificate, agent: false, method, ...shown };
      request(`https://${address}/api/v1/backup${path}`, options, (answer) => {
        text(answer).then((body) => done([answer.statusCode, body]), fail);
      })
        .on('error', fail)
        .end();
    });
  const of = (organization: string) =>
    authority.issue('ann', [], { organizations: [organization], usages: ['client'] });
  const operator = of('e2d:operators');
  const name = 'snapshot-20261121_103000.db.gz';

  expect((await ask(null))[0]).toBe(403);
  expect(await ask(of('e2d:viewers'))).toEqual([403, expect.stringContaining('an operator')]);
  expect(await ask(operator)).toEqual([200, JSON.stringify([name])]);
  expect(await ask(operator, `/${name}`)).toEqual([200, expect.stringMatching(/^.{4}$/s)]);
  expect((await ask(operator, '/etcd.db'))[0]).toBe(400);
  expect((await ask(operator, '/snapshot-20200101_000000.db.gz'))[0]).toBe(404);
  const [status, body] = await ask(operator, '', 'POST');
  expect([status, JSON.parse(body)]).toEqual([
    ...[200, { message: 'backup successfully', filename: name, filesize: 4 }],
  ]);
  expect(orders).toEqual(['ann']);
});

test('over TLS it requires no client certificate, and serves a renewed certificate', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'e2d-http-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const authority = new CertificateAuthority();
  const files = {
    caCertFile: join(folder, 'ca.crt'),
    certFile: join(folder, 'server.crt'),
    keyFile: join(folder, 'server.key'),
  };
  const issue = (name: string) => {
    const { certificate, key } = authority.issue(name, ['127.0.0.1']);
    writeFileSync(files.caCertFile, authority.certificate);
    writeFileSync(files.certFile, certificate);
    writeFileSync(files.keyFile, key);
  };
  issue('first');
  const tls = { files, onTrouble: () => undefined, lookEveryMs: 50 };
  const { address, close } = await serveHttp(
    { host: '127.0.0.1', port: 0 },
    nodeOf(() => serving),
    tls,
  );
  onTestFinished(close);
  const shown = () =>
    new Promise<string>((done, fail) => {
      const url = `https://${address}/readyz`;
      const asked = get(url, { ca: authority.certificate, agent: false }, (answer) => {
        expect(answer.statusCode).toBe(200);
        const { subject } = (answer.socket as TLSSocket).getPeerCertificate();
        answer.resume().on('end', () => done(String(subject.CN)));
      });
      asked.on('error', fail);
    });
  expect(await shown()).toBe('first');
  issue('second');
  await waitUntil(async () => (await shown()) === 'second', {
    what: 'the new certificate is served',
    withinMs: 10_000,
  });
});

test('reports a port that is in use', async () => {
  const other = createServer().listen(0, '127.0.0.1');
  await new Promise((done) => other.once('listening', done));
  onTestFinished(() => void other.close());
  const { port } = other.address() as { port: number };
  const second = serveHttp(
    { host: '127.0.0.1', port },
    nodeOf(() => serving),
  );
  await expect(second).rejects.toMatchObject({ code: 'E2D_HTTP_ADDR' });
});

test('a node starts although its port is in use, and listens once the port is free', async () => {
  const other = createServer().listen(0, '127.0.0.1');
  await new Promise((done) => other.once('listening', done));
  const { port } = other.address() as { port: number };
  const looks: (() => void)[] = [];
  const warnings: string[] = [];
  const server = await openWithRetry(
    () =>
      serveHttp(
        { host: '127.0.0.1', port },
        nodeOf(() => serving),
      ),
    {
      clock: { setTimeout: (look: () => void) => looks.push(look), clearTimeout: () => undefined },
      log: { warn: (sentence: string) => void warnings.push(sentence) } as unknown as Log,
    },
  );
  onTestFinished(() => server.close());
  expect(warnings).toEqual([expect.stringContaining(`127.0.0.1:${port} (`)]);
  await new Promise((done) => other.close(done));
  looks.shift()?.();
  const isServed = () => fetch(`http://127.0.0.1:${port}/livez`).then(({ ok }) => ok);
  await waitUntil(isServed, { what: 'the port is served', withinMs: 5_000 });
  await server.close();
  await expect(isServed()).rejects.toThrow();
});

test('a real node serves its health routes, and recreates a deleted control socket', async () => {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  node.start('--http-addr', `${node.host}:7982`);
  const status = async (path: string) => (await fetch(`http://${node.host}:7982${path}`)).status;
  const paths = ['/readyz', '/startupz', '/leader', '/member'];
  const all = async () => Promise.all(paths.map(status));
  await waitUntil(async () => (await all()).every((one) => one === 200), {
    what: 'the node is ready, a voter and the leader',
    withinMs: 20_000,
  });
  // Moved first, because e2d may create a file in the directory while it is being emptied.
  const removed = join(cluster.folder, 'removed');
  renameSync(join(node.dataDir, 'e2d'), removed);
  rmSync(removed, { recursive: true });
  await waitUntil(async () => (await node.report()).node.pid === node.e2dPid, {
    what: 'e2d responds on its socket again after the state directory was cleared',
    withinMs: 20_000,
  });
});

test('S24: a leader that was frozen does not claim leadership after another node takes over', async () => {
  const cluster = new TestCluster({ size: 3 });
  onTestFinished(() => cluster.destroy());
  for (const node of cluster.nodes) node.start('--http-addr', `${node.host}:7982`);
  await cluster.isHealthy();
  const leads = async ({ host }: TestNode) => (await fetch(`http://${host}:7982/leader`)).ok;
  const find = async (nodes: readonly TestNode[]) => {
    const answers = await Promise.all(nodes.map(leads));
    return nodes.find((_, at) => answers[at]) ?? null;
  };
  const led = { what: 'there is a leader', withinMs: 20_000 };
  const former = await waitUntil(() => find(cluster.nodes), led);
  former.freeze();
  await waitUntil(() => find(cluster.nodes.filter((node) => node !== former)), led);
  former.thaw();
  for (let asked = 0; asked < 20; asked += 1) expect(await leads(former)).toBe(false);
});
