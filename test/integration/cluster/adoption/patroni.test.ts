import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { hasSystemd } from '../../../../src/cluster/adoption/systemd.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { underLoad } from '../../../support/deadline-under-load.ts';
import { logIn, post } from '../../../support/gateway-client.ts';
import { Patroni, patroniBlocker } from '../../../support/patroni.ts';
import { startPlainEtcd } from '../../../support/plain-etcd.ts';
import { childEnvironment, type TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const binDir = `${process.env['E2D_ETCD_BIN_DIR']}`;
const blocker = hasSystemd() ? '"e2d release" would install a unit here' : patroniBlocker();

const keysSchema = z.object({ kvs: z.array(z.record(z.string(), z.string())) });

/** The tests run in order on one etcd cluster, with mutual TLS and passwords. */
describe.skipIf(blocker !== null)(`S32: the etcd of Patroni (${blocker ?? 'real'})`, () => {
  let cluster: TestCluster;
  const patronis: Patroni[] = [];
  let before: unknown;
  const ca = new CertificateAuthority('company', { to: new Date(Date.now() + 90 * 86_400_000) });
  // The JSON gateway rejects a client certificate that has a CN.
  const client = ca.issue(null, [], { usages: ['client'], organizations: ['patroni'] });
  const at = (name: string) => join(cluster.directory, name);
  const configOf = (node: TestNode) => ['--config', at(`${node.name}.yaml`)];
  const file = (name: string, text: string) => {
    writeFileSync(at(name), text, { mode: 0o600 });
    return at(name);
  };
  const explain = async () => {
    const nodes = await Promise.all(cluster.nodes.map((node) => node.explain()));
    return [...nodes, ...patronis.map(({ log }) => log.slice(-3_000))].join('\n');
  };
  // One wait must outlast Patroni's retry_timeout.
  const until = <T>(what: string, check: () => Promise<T | false | undefined>) =>
    waitUntil(check, { what, withinMs: 300_000, everyMs: 1_000, explain });

  /** Uses the variables of docs/clients.md. */
  async function etcdctl(line: string, user?: string): Promise<string> {
    const env = {
      ...childEnvironment(),
      ETCDCTL_ENDPOINTS: cluster.nodes.map(({ endpoint }) => `https://${endpoint}`).join(),
      ETCDCTL_CACERT: at('ca.crt'),
      ETCDCTL_CERT: at('client.crt'),
      ETCDCTL_KEY: at('client.key'),
      ...(user && { ETCDCTL_USER: user, ETCDCTL_PASSWORD: `${user}-secret` }),
    };
    const args = [`--dial-timeout=${underLoad(30_000)}ms`, '--command-timeout=2m'];
    const run = promisify(execFile)(join(binDir, 'etcdctl'), [...args, ...line.split(' ')], {
      env,
    });
    return (await run).stdout;
  }

  async function e2d(node: TestNode, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await node.run(...args, ...configOf(node));
    expect(code, `${stdout}${stderr}${code === 0 ? '' : await explain()}`).toBe(0);
    return stdout;
  }

  /** Reads Patroni's leader key through one member's JSON gateway, with Patroni's credentials. */
  const leaderKeyAt = (node: TestNode) =>
    until(`${node.name} serves Patroni's leader key`, async () => {
      const tls = { ca: ca.certificate, cert: client.certificate, key: client.key };
      const access = { url: `https://${node.endpoint}`, ...tls };
      const user = await logIn(access, 'patroni', 'patroni-secret');
      const { text } = await post(user, 'kv/range', { key: btoa('/service/shop/leader') });
      return keysSchema.parse(JSON.parse(text)).kvs[0];
    });

  /** A failover or a demotion changes the key's revision, the timeline or a start time. */
  async function observe(node: TestNode) {
    const statuses = await until('both Patronis report', () =>
      Promise.all(patronis.map((patroni) => patroni.status())),
    );
    return { leaderKey: await leaderKeyAt(node), statuses };
  }

  /** The timeouts are too long to reveal an outage, so each Patroni must write and read a value. */
  async function expectSamePrimary(step: string, nodes = cluster.nodes): Promise<void> {
    for (const [index, writer] of patronis.entries()) {
      const value = `${step} ${index}`;
      await until(`a Patroni writes "${value}"`, () => writer.patchConfig({ value }));
      for (const reader of patronis) {
        const hasValue = async () => JSON.stringify(await reader.readConfig()).includes(value);
        await until(`every Patroni reads "${value}"`, hasValue);
      }
    }
    const observed: unknown[] = [];
    for (const node of nodes) observed.push(await observe(node));
    expect(observed, await explain()).toEqual(nodes.map(() => before));
    for (const { log } of patronis) expect(log).not.toMatch(/demot|promoted self/i);
  }

  async function startEtcd(): Promise<void> {
    // With one thread, etcd spends less CPU time looking for work.
    vi.stubEnv('GOMAXPROCS', '1');
    file('ca.crt', ca.certificate);
    file('client.crt', client.certificate);
    file('client.key', client.key);
    for (const node of cluster.nodes) {
      const { certificate, key } = ca.issue(`${node.name}`, [node.host, '127.0.0.1']);
      const tls = ['', 'peer-'].flatMap((of) => [
        `--${of}cert-file=${file(`${node.name}.crt`, certificate)}`,
        `--${of}key-file=${file(`${node.name}.key`, key)}`,
        ...[`--${of}trusted-ca-file=${at('ca.crt')}`, `--${of}client-cert-auth`],
      ]);
      const tuning = ['--bcrypt-cost=4', '--election-timeout=5000'];
      await startPlainEtcd(cluster, node, binDir, { scheme: 'https', flags: [...tls, ...tuning] });
    }
    await until('etcd is healthy', () => etcdctl('endpoint health').then(() => true));
    const lines = [
      ...['root', 'e2d', 'patroni'].map((user) => `user add ${user}:${user}-secret`),
      ...['role add patroni', 'role grant-permission patroni --prefix readwrite /service/'],
      ...['root root', 'e2d root', 'patroni patroni'].map((pair) => `user grant-role ${pair}`),
      'auth enable',
    ];
    for (const line of lines) await etcdctl(line);
  }

  beforeAll(async () => {
    cluster = new TestCluster({ size: 3, defaultTimeouts: true });
    await startEtcd();
    const hosts = cluster.nodes.map(({ endpoint }) => endpoint).join();
    const login = { username: 'patroni', password: 'patroni-secret' };
    const etcd = { hosts, ...login, ca: ca.certificate, client };
    for (const [index, role] of ['primary', 'replica'].entries()) {
      const patroni = new Patroni({ name: `pg${index + 1}`, host: cluster.node(index).host, etcd });
      patronis.push(patroni);
      await until(`PostgreSQL runs as the ${role}`, async () => {
        const status = await patroni.status();
        return status.state === 'running' && status.role === role;
      });
    }
    before = await observe(cluster.node(0));
  }, 600_000);

  afterAll(async () => {
    await Promise.all([...patronis.map((patroni) => patroni.destroy()), cluster.destroy()]);
  });

  test('is adopted', async () => {
    const login = ['--etcd-user', 'e2d', '--etcd-password-file', file('password', 'e2d-secret')];
    for (const node of cluster.nodes) {
      const plan = await e2d(node, 'adopt', '--yes', ...login, '--etcd-bin-dir', binDir);
      expect(plan).not.toContain('can break clients');
      node.start(...configOf(node));
      await node.isSettled();
    }
    await expectSamePrimary('adopted');
    // The certificates have CNs that are not users, which is harmless.
    for (const { log } of cluster.nodes) expect(log).not.toMatch(/user name not found|can act as/);
  });

  test('is restarted', async () => {
    const pids = cluster.nodes.map(({ etcdPid }) => etcdPid);
    await e2d(cluster.node(0), 'restart', '--all', '--yes');
    const isNew = (node: TestNode) => !pids.includes(node.etcdPid);
    await until('every etcd has restarted', async () => cluster.nodes.every(isNew));
    for (const node of cluster.nodes) await node.isSettled();
    await expectSamePrimary('restarted');
  });

  test('gets a new member for one that lost its disk', async () => {
    const memberIds = () =>
      until('etcd lists its members', async () =>
        (await etcdctl('member list', 'e2d')).match(/^\w+(?=, started.*false$)/gm)?.slice(),
      );
    const oldIds = await memberIds();
    // The member that the primary's Patroni is connected to.
    const selections = patronis[0]?.log.match(/(?<=Selected new etcd server https:\/\/)\S+/g);
    const lost = cluster.nodes.find(({ endpoint }) => endpoint === selections?.at(-1));
    if (lost === undefined) throw new Error(`Patroni selected no etcd:\n${await explain()}`);
    await lost.killBoth();
    await lost.loseDisk();
    await expectSamePrimary(
      'one member down',
      cluster.nodes.filter((node) => node !== lost),
    );
    lost.start(...configOf(lost));
    await lost.isInState(/standing\.voting/, 300_000);
    await expect.poll(memberIds).toHaveLength(3);
    expect((await memberIds()).filter((id) => !oldIds.includes(id))).toHaveLength(1);
    await expectSamePrimary('replaced');
  });

  test('is released', async () => {
    const pids = cluster.nodes.map(({ etcdPid }) => etcdPid);
    for (const node of cluster.nodes) await e2d(node, 'release', '--yes');
    expect(cluster.nodes.map(({ e2dPid }) => e2dPid)).toEqual([null, null, null]);
    expect(cluster.nodes.map(({ etcdPid }) => etcdPid)).toEqual(pids);
    await expectSamePrimary('released');
    expect(await patronis[0]?.list()).toMatchObject([
      { Member: 'pg1', Role: 'Leader', TL: 1 },
      { Member: 'pg2', Role: 'Replica' },
    ]);
  });
});
