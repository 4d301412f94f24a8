import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import {
  type EtcdCluster,
  emptyEtcdCluster,
  initialClusterOf,
  longDeadline,
} from '../../../../support/etcd-launcher.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

let cluster: EtcdCluster;
let endpoint: EtcdEndpoint;
let ca: Buffer;
const { signal } = new AbortController();

/** These tests use TLS. `save-snapshot.test.ts` compares whole databases without TLS. */
beforeAll(async () => {
  cluster = await emptyEtcdCluster();
  const member = await cluster.addBlank('https');
  member.start('new', initialClusterOf(cluster.members), ['--auto-tls']);
  const certificate = join(member.dataDir, 'fixtures', 'client', 'cert.pem');
  const certificateWait = { what: 'etcd has created its certificate', withinMs: 20_000 };
  ca = await waitUntil(async () => {
    // etcd creates the file before it writes the certificate.
    const content = await readFile(certificate);
    return content.includes('END CERTIFICATE') && content;
  }, certificateWait);
  endpoint = createEtcdEndpoint(member.clientUrl, { ...longDeadline, tls: { ca } });
  const readyWait = { what: 'etcd answers over TLS', withinMs: 20_000 };
  await waitUntil(() => endpoint.linearizableRead().then(() => true), readyWait);
});

afterAll(async () => {
  endpoint?.close();
  await cluster?.stop();
});

test('a small database arrives completely over TLS, followed by its hash', async () => {
  const { totalBytes, chunks } = await endpoint.snapshot({ signal });
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  expect(Buffer.concat(parts).length).toBe(totalBytes);
  expect(totalBytes % 512).toBe(32);
});

test('a client that does not trust the CA gets neither snapshot nor hash', async () => {
  const untrusting = createEtcdEndpoint(cluster.member(0).clientUrl);
  const refused = { name: 'EtcdError', code: 'unavailable' };
  await expect(untrusting.snapshot({ signal })).rejects.toMatchObject(refused);
  await expect(untrusting.hashKv(1)).rejects.toMatchObject(refused);
  untrusting.close();
});

test('the hash covers the requested revision, and changes with the keys', async () => {
  const before = Number(await endpoint.put('/hashed', 'one'));
  const first = await endpoint.hashKv(before);
  const after = Number(await endpoint.put('/hashed', 'two'));
  expect(first).toEqual({ revision: before, compactRevision: -1, hash: expect.any(Number) });
  expect(await endpoint.hashKv(before)).toEqual(first);
  expect((await endpoint.hashKv(after)).hash).not.toBe(first.hash);
  await expect(endpoint.hashKv(after + 1)).rejects.toThrow('future revision');
});

test('closing the endpoint aborts a pending snapshot and hash', async () => {
  const closing = createEtcdEndpoint(cluster.member(0).clientUrl, { tls: { ca } });
  const stream = await closing.snapshot({ signal });
  const hash = closing.hashKv(1);
  closing.close();
  await expect(hash).rejects.toMatchObject({ code: 'aborted' });
  const reading = (async () => {
    for await (const chunk of stream.chunks) expect(chunk).toBeDefined();
  })();
  await expect(Promise.race([reading, closing.snapshot({ signal })])).rejects.toMatchObject({
    code: 'aborted',
  });
});
