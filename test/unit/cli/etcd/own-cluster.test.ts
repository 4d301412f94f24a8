import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http2';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { loadValues } from '../../../../src/base/config/load-config.ts';
import type { Invocation } from '../../../../src/cli/command.ts';
import {
  nodeConfigOf,
  resolveEtcdAccess,
  withOwnCluster,
} from '../../../../src/cli/etcd/own-cluster.ts';
import { findCommand } from '../../../../src/cli/run-cli.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { commandLine, environment, type World } from '../../base/config/machine.ts';

const ca = new CertificateAuthority();
const client = ca.issue('n1', [], { usages: ['client'] });
const pems = {
  'ca-cert': ca.certificate,
  'client-cert': client.certificate,
  'client-key': client.key,
};

/** Returns the invocation and session of `e2d cluster show` with these TLS flags. */
async function showWith(...options: readonly (keyof typeof pems)[]) {
  const dir = temporaryDirectory('tls');
  const files = Object.fromEntries(options.map((option) => [join(dir, option), pems[option]]));
  for (const [path, pem] of Object.entries(files)) writeFileSync(path, pem);
  const paths = Object.fromEntries(options.map((option) => [option, join(dir, option)]));
  const flags = commandLine({ 'data-dir': dir, ...paths });
  const machine = environment({ files });
  const values = await loadValues({ help: '', flags }, machine);
  const invocation = { command: findCommand(['cluster', 'show']), flags } as Invocation;
  const session = { values, environment: machine, signal: new AbortController().signal };
  return [invocation, session] as const;
}

test('S28: the CA and a client certificate are enough to connect to the local etcd', async () => {
  const call = await showWith('ca-cert', 'client-cert', 'client-key');
  const { url, tls } = await resolveEtcdAccess(...call);
  expect(url).toMatch(/^https:/);
  expect([tls?.ca, tls?.certificate, tls?.key].map(String)).toEqual(Object.values(pems));
});

test('a client certificate without the CA is refused', async () => {
  const call = await showWith('client-cert', 'client-key');
  await expect(resolveEtcdAccess(...call)).rejects.toThrow('also needs --ca-cert');
});

test('a command that needs the whole configuration still needs all certificates', async () => {
  const call = await showWith('ca-cert', 'client-cert', 'client-key');
  await expect(nodeConfigOf(...call)).rejects.toThrow('also needs --server-cert');
});

test('S17: e2d usage asks again if it was too busy to get an answer in time', async () => {
  const load = vi.spyOn(performance, 'eventLoopUtilization');
  load.mockReturnValue({ idle: 0, active: 0, utilization: 0.9 });
  let requests = 0;
  const server = createServer().on('stream', (stream) => {
    stream.on('error', () => undefined);
    if (++requests === 1) return;
    const refusal = { 'grpc-status': 9, 'grpc-message': 'the second answer' };
    stream.respond({ 'content-type': 'application/grpc', ...refusal }, { endStream: true });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    load.mockRestore();
    server.close();
  });
  const address = `127.0.0.1:${server.address().port}`;
  const flags = commandLine({ 'data-dir': temporaryDirectory('own'), 'client-addr': address });
  const machine = environment({});
  const values = await loadValues({ help: '', flags }, machine);
  const invocation = { command: findCommand(['usage']), flags } as Invocation;
  const session = { values, environment: machine, signal: new AbortController().signal };
  const asking = withOwnCluster(invocation, session, ({ own }) => own.status({ timeoutMs: 1_500 }));
  await expect(asking).rejects.toThrow('the second answer');
});

describe('S22: without a running e2d', () => {
  /** Resolves the access, which opens no connection. `cwd` has the default data directory. */
  async function accessOf(line: string, cwd: string, world: World = {}) {
    const flags = commandLine(world.flags);
    const machine = { ...environment(world), cwd };
    const values = await loadValues({ help: '', flags }, machine);
    const invocation = { command: findCommand(line.split(' ')), flags } as Invocation;
    const session = { values, environment: machine, signal: new AbortController().signal };
    return resolveEtcdAccess(invocation, session);
  }

  test('a damaged identity stops a write, but not a read', async () => {
    const dir = temporaryDirectory('own');
    mkdirSync(join(dir, 'data/e2d'), { recursive: true });
    writeFileSync(join(dir, 'data/e2d/identity.json'), '{');
    for (const flags of [{}, { 'client-addr': '127.0.0.1:12379' }]) {
      await expect(accessOf('cluster pause', dir, { flags })).rejects.toMatchObject({
        code: 'E2D_IDENTITY_UNREADABLE',
      });
    }
    for (const line of ['cluster show', 'etcd check', 'snapshot save', 'db tables'])
      expect((await accessOf(line, dir)).options.clusterId).toBeNull();
  });

  test.each<World>([
    { flags: { 'data-dir': 'typo' } },
    { env: { E2D_DATA_DIR: 'typo' } },
    { env: { E2D_STATE_DIR: 'typo' } },
    { flags: { config: '/srv/e2d.yaml' }, files: { '/srv/e2d.yaml': 'data-dir: /srv/typo\n' } },
  ])('a write does not guess the address if the directory has no node: %j', async (world) => {
    const dir = temporaryDirectory('own');
    await expect(accessOf('cluster pause', dir, world)).rejects.toThrow('No e2d node uses');
    expect((await accessOf('cluster show', dir, world)).options.clusterId).toBeNull();
  });

  test('a write uses the default address if no node is configured', async () => {
    const dir = temporaryDirectory('own');
    expect((await accessOf('cluster pause', dir)).url).toBe('http://127.0.0.1:2379');
    writeFileSync(join(dir, 'data'), 'not a directory');
    expect((await accessOf('cluster pause', dir)).url).toBe('http://127.0.0.1:2379');
  });
});
