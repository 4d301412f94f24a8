import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type {
  ConnectionOptions,
  EndpointTls,
} from '../../../../../src/adapters/etcd/client/connection.ts';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import { plainErrorOf } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import {
  type EtcdCluster,
  emptyEtcdCluster,
  initialClusterOf,
  longDeadline,
} from '../../../../support/etcd-launcher.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

let cluster: EtcdCluster;
let ca: Buffer;

/** etcd's certificate is self-signed, so it is also the CA to trust. */
beforeAll(async () => {
  cluster = await emptyEtcdCluster();
  const member = await cluster.addBlank('https');
  member.start('new', initialClusterOf(cluster.members), ['--auto-tls']);
  const certificate = join(member.dataDir, 'fixtures', 'client', 'cert.pem');
  // etcd creates the file before it writes the certificate.
  const readCompleteCert = async () => {
    const content = await readFile(certificate);
    return content.includes('END CERTIFICATE') && content;
  };
  ca = await waitUntil(readCompleteCert, {
    what: 'etcd has created its certificate',
    withinMs: 20_000,
  });
});

afterAll(() => cluster.stop());

async function tryRead(url: string, options: ConnectionOptions): Promise<string> {
  const endpoint = createEtcdEndpoint(url, { ...longDeadline, ...options });
  return endpoint
    .linearizableRead()
    .then(
      () => 'ok',
      (error) => plainErrorOf(error).code,
    )
    .finally(() => endpoint.close());
}

test('a TLS endpoint is reachable only for a client that trusts its CA', async () => {
  const { clientUrl } = cluster.member(0);
  await waitUntil(async () => (await tryRead(clientUrl, { tls: { ca } })) === 'ok', {
    what: 'etcd answers over TLS',
    withinMs: 20_000,
  });
  expect(await tryRead(clientUrl, {})).toBe('unavailable');
  expect(await tryRead(clientUrl.replace('https:', 'http:'), {})).toBe('unavailable');
});

test('an existing endpoint uses renewed TLS files on its next call', async () => {
  const { clientUrl } = cluster.member(0);
  let tlsFiles: EndpointTls = { ca: Buffer.from('') };
  const endpoint = createEtcdEndpoint(clientUrl, { ...longDeadline, tls: () => tlsFiles });
  const read = () => endpoint.linearizableRead().then(() => 'ok', String);
  expect(await read()).not.toBe('ok');
  await expect(endpoint.metrics(longDeadline)).rejects.toMatchObject({ code: 'unavailable' });
  await expect(endpoint.grantedTime('1')).rejects.toMatchObject({ code: 'unavailable' });
  tlsFiles = { ca };
  expect(await endpoint.grantedTime('1')).toBeNull();
  expect(await read()).toBe('ok');
  expect(await endpoint.metrics(longDeadline)).toHaveProperty('memberId');
  endpoint.close();
});
