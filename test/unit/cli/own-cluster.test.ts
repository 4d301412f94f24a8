import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Invocation } from '../../../src/cli/command.ts';
import { nodeConfigOf, resolveEtcdAccess } from '../../../src/cli/etcd/own-cluster.ts';
import { findCommand } from '../../../src/cli/run-cli.ts';
import { loadValues } from '../../../src/config/load-config.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { commandLine, environment } from '../config/machine.ts';

const ca = new CertificateAuthority();
const client = ca.issue('n1', [], { usages: ['client'] });
const pems = {
  'ca-cert': ca.certificate,
  'client-cert': client.certificate,
  'client-key': client.key,
};

/** Returns the invocation and session of `e2d cluster show` with these TLS flags. */
async function showWith(...options: readonly (keyof typeof pems)[]) {
  const dir = mkdtempSync(join(tmpdir(), 'e2d-tls-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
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
