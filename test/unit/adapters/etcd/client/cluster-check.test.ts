import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';

/** A gRPC message that has only a response header, with the cluster ID 1. */
const answerOfCluster1 = Buffer.from('00000000040a020801', 'hex');

test('S22: a write is sent only to the expected cluster', async () => {
  const methods: string[] = [];
  const server = createServer().on('stream', (stream, headers) => {
    methods.push(String(headers[':path']).replace(/.*\//, ''));
    stream.resume();
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end(answerOfCluster1);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const writeTo = async (clusterId: string) => {
    const endpoint = createEtcdEndpoint(url, { clusterId, timeoutMs: 30_000 });
    const [outcome] = await Promise.allSettled([endpoint.addRole('a')]);
    endpoint.close();
    return outcome;
  };
  expect(await writeTo('2')).toMatchObject({ reason: { code: 'wrong-member' } });
  expect(methods).toEqual(['MemberList']);
  expect(await writeTo('1')).toMatchObject({ status: 'fulfilled' });
  expect(methods).toEqual(['MemberList', 'MemberList', 'RoleAdd']);
});
