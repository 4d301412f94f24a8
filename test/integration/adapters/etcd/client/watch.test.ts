import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import type {
  WatchedEvent,
  WatchResponse,
} from '../../../../../src/adapters/etcd/client/watch-messages.ts';
import {
  type EtcdCluster,
  longDeadline,
  startEtcdCluster,
} from '../../../../support/etcd-launcher.ts';

let cluster: EtcdCluster;
let endpoint: EtcdEndpoint;
let client: Etcd3;

beforeAll(async () => {
  cluster = await startEtcdCluster(1);
  endpoint = createEtcdEndpoint(cluster.member(0).clientUrl, longDeadline);
  client = new Etcd3({ hosts: cluster.member(0).clientUrl });
});

afterAll(async () => {
  client?.close();
  endpoint?.close();
  await cluster?.stop();
});

/** Reads watch responses up to the member's revision at the time of the call. */
async function collectResponses(from: number): Promise<readonly WatchResponse[]> {
  const { revision: last } = await endpoint.status();
  const responses: WatchResponse[] = [];
  const controller = new AbortController();
  const call = { from, signal: controller.signal };
  for await (const response of await endpoint.watch(call)) {
    // The response's buffers are valid only until the next response.
    responses.push(structuredClone(response));
    if (response.events.at(-1)?.revision === last && !response.isPartial) break;
  }
  return responses;
}

const decodeEvent = ({ revision, event }: WatchedEvent) => ({
  ...event,
  revision,
  key: Buffer.from(event.key).toString(),
  ...('value' in event ? { value: Buffer.from(event.value).toString() } : {}),
});

test('a watch delivers all events in order, with the fields that a restore needs', async () => {
  const lease = client.lease(600);
  const { revision: before } = await endpoint.status();
  const from = before + 1;
  await client.put('a').value('1');
  await client.put('a').value('2');
  await lease.put('b').value('');
  await client.delete().key('a');
  const leaseId = await lease.grant();
  const responses = await collectResponses(from);
  expect(responses[0]).toEqual({ revision: from + 3, events: [], isPartial: false });
  const put = { kind: 'put', key: 'a', createRevision: from } as const;
  expect(responses.flatMap(({ events }) => events).map(decodeEvent)).toEqual([
    { ...put, revision: from, value: '1', version: 1 },
    { ...put, revision: from + 1, value: '2', version: 2 },
    {
      ...put,
      revision: from + 2,
      key: 'b',
      value: '',
      version: 1,
      createRevision: from + 2,
      leaseId,
    },
    { kind: 'delete', revision: from + 3, key: 'a' },
  ]);
  expect(await endpoint.grantedTime(leaseId)).toBe(600);
  await lease.revoke();
  expect(await endpoint.grantedTime(leaseId)).toBeNull();
});

test('a watch on a prefix delivers only new events under that prefix', async () => {
  await client.put('/p/earlier').value('');
  const call = { from: 0, prefix: '/p/', signal: AbortSignal.timeout(60_000) };
  const keys: string[] = [];
  for await (const { events } of await endpoint.watch(call)) {
    keys.push(...events.map((one) => decodeEvent(one).key));
    if (keys.length > 0) break;
    for (const key of ['/p', '/p0', '/p/new']) await client.put(key).value('');
  }
  expect(keys).toEqual(['/p/new']);
});

test('a long response is decoded in parts while it arrives', async () => {
  const value = 'x'.repeat(1_400_000);
  for (const key of ['c1', 'c2', 'c3']) await client.put(key).value(value);
  const { revision } = await endpoint.status();
  const responses = await collectResponses(revision - 2);
  expect(new Set(responses.map((response) => response.revision))).toEqual(new Set([revision]));
  expect(responses.map(({ isPartial }) => isPartial)).toContain(true);
  expect(responses.flatMap(({ events }) => events.map((one) => one.revision))).toEqual([
    revision - 2,
    revision - 1,
    revision,
  ]);
});

test('a watch continues after a long response', async () => {
  const { revision } = await endpoint.status();
  const call = { from: revision - 2, signal: AbortSignal.timeout(60_000) };
  const seen: number[] = [];
  for await (const { events } of await endpoint.watch(call)) {
    seen.push(...events.map((one) => one.revision - revision));
    if (events.at(-1)?.revision === revision) await client.put('c4').value('short');
    if (seen.at(-1) === 1) break;
  }
  expect(seen).toEqual([-2, -1, 0, 1]);
});

test('a watch fails on a compacted revision, and ends when its caller aborts', async () => {
  const { revision } = await endpoint.status();
  await endpoint.compact(revision);
  await expect(collectResponses(revision - 1)).rejects.toMatchObject({ code: 'compacted' });
  const controller = new AbortController();
  const responses = await endpoint.watch({ from: revision + 1, signal: controller.signal });
  const ended = (async () => {
    for await (const _ of responses) controller.abort();
  })();
  await expect(ended).rejects.toMatchObject({ code: 'aborted' });
});

test('the users mark changes when a role is added', async () => {
  const before = await endpoint.usersMark();
  expect(await endpoint.usersMark()).toBe(before);
  await endpoint.addRole('one');
  expect(await endpoint.usersMark()).not.toBe(before);
});
