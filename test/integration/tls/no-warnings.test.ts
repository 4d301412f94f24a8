import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { childEnvironment } from '../../support/test-node.ts';

/** The options of the other fault tests could hide a warning. */
const runtime = process.execPath;
const dist = resolve(import.meta.dirname, '../../../dist');

/** Node.js starts each warning with its process ID. */
const warning = /^\(node:\d+\) .*/m;

const application = `
  import { readFileSync } from 'node:fs';
  import { open, serial, table, text } from '${pathToFileURL(join(dist, 'e2db/index.js'))}';
  const [hosts, ...files] = process.argv.slice(1);
  const [rootCertificate, certChain, privateKey] = files.map((file) => readFileSync(file));
  const db = await open({
    etcd: { hosts, credentials: { rootCertificate, certChain, privateKey } },
    namespace: 'shop',
    tables: { people: table({ id: serial(), name: text() }) },
  });
  console.log((await db.people.insert({ name: 'Ada' })).name);
  db.close();`;

describe('mutual TLS to IP addresses', () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 3, tls: {}, defaultTimeouts: true });
    const store = `file://${join(cluster.directory, 'backups')}`;
    mkdirSync(new URL(store));
    for (const node of cluster.nodes) {
      node.program = [runtime, join(dist, 'src/cli/main.js')];
      node.start('--snapshot-backup-url', store);
    }
    await cluster.isHealthy(cluster.nodes, 120_000);
    for (const node of cluster.nodes) await node.isSettled();
  });

  afterAll(() => cluster.destroy());

  /** The flags with which a command reaches the etcd of the first node. */
  function etcdFlags(): readonly string[] {
    const { host } = cluster.node(0);
    const flags = cluster.tls?.flagsFor(host) ?? [];
    return ['--host', host, ...flags.toSpliced(flags.indexOf('--ca-key'), 2)];
  }

  async function e2d(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.node(0).run(...args);
    expect(code, stderr).toBe(0);
    expect(stderr).not.toMatch(warning);
    return stdout;
  }

  test('e2db writes, and the CLI reads its table', async () => {
    const { endpoint } = cluster.node(0);
    const { ca = '', certificate = '', key = '' } = cluster.tls?.client ?? {};
    const args = ['--input-type=module', '--eval', application, `https://${endpoint}`];
    const output = await promisify(execFile)(runtime, [...args, ca, certificate, key], {
      env: childEnvironment(),
      timeout: 120_000,
    });
    expect(output).toEqual({ stdout: 'Ada\n', stderr: '' });
    expect(await e2d('db', 'rows', 'shop', 'people', ...etcdFlags())).toContain('Ada');
  });

  test('a snapshot is saved and passes a restore test', async () => {
    await e2d('snapshot', 'save', ...etcdFlags());
    await e2d('snapshot', 'verify', 'latest', '--restore');
  });

  test('the nodes stop cleanly, and never printed a warning', async () => {
    for (const node of cluster.nodes) {
      expect(await node.stop(120_000)).toEqual({ code: 0, signal: null });
      expect(node.log.match(warning)?.[0]).toBeUndefined();
    }
  });
});
