import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { checkTls } from '../../../src/certificates/check-tls.ts';
import type { KeyPairFiles, NodeConfig } from '../../../src/config/node-config.ts';
import type { Log } from '../../../src/log/create-log.ts';
import { CertificateAuthority, type LeafOptions } from '../../support/certificates.ts';
import { load } from '../config/machine.ts';

const host = '10.0.0.5';
const expired = { from: new Date(Date.now() - 7_200_000), to: new Date(Date.now() - 3_600_000) };

/** A node with valid certificates. `client` overrides the options of the client certificate. */
async function nodeWith(client?: LeafOptions) {
  const directory = await mkdtemp(join(tmpdir(), 'e2d-tls-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const ca = new CertificateAuthority();
  const file = async (name: string, text: string) => {
    await writeFile(join(directory, name), text);
    return join(directory, name);
  };
  const pair = async (name: string, options?: LeafOptions): Promise<KeyPairFiles> => {
    const { certificate, key } = ca.issue(name, [host], options);
    return { certFile: await file(`${name}.crt`, certificate), keyFile: await file(name, key) };
  };
  const caCertFile = await file('ca.crt', ca.certificate);
  const tls: NodeConfig['tls'] = {
    caCertFile,
    peerCaCertFile: caCertFile,
    clientCertAuth: true,
    migration: null,
    server: await pair('server'),
    peer: await pair('peer'),
    client: await pair('client', client),
  };
  const caKeyFile = await file('ca.key', ca.key);
  const plain = await load({ flags: { 'data-dir': join(directory, 'data'), host } });
  return { config: { ...plain, tls }, caKeyFile };
}

async function writeEtcdData({ dataDir }: NodeConfig): Promise<void> {
  await mkdir(join(dataDir, 'member/wal'), { recursive: true });
  await writeFile(join(dataDir, 'member/wal/0000000000000000-0000000000000000.wal'), 'a log');
}

function errorsOf(config: NodeConfig, now = new Date()): Promise<readonly string[]> {
  const errors: string[] = [];
  const log = {
    warn: () => undefined,
    error: (_: unknown, message: string) => errors.push(message),
  };
  return checkTls(config, { log: log as unknown as Log, now }).then(() => errors);
}

test('an expired e2d client certificate does not block an etcd that has data', async () => {
  const { config } = await nodeWith(expired);
  await expect(errorsOf(config)).rejects.toMatchObject({ code: 'E2D_TLS_OUT_OF_DATE' });
  await writeEtcdData(config);
  expect(await errorsOf(config)).toEqual([expect.stringMatching(/client\.crt expired on/)]);
});

test('a wrong clock at startup is reported as an out-of-date certificate, even with a CA key', async () => {
  const { config, caKeyFile } = await nodeWith();
  const refused = errorsOf({ ...config, caKeyFile }, new Date('2001-01-01'));
  await expect(refused).rejects.toMatchObject({ code: 'E2D_TLS_OUT_OF_DATE' });
});
