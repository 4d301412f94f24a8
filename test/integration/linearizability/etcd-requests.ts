import { once } from 'node:events';
import { type Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { json, text } from 'node:stream/consumers';
import type { Request, Result, Version, WatchEvent } from './history.ts';

// These functions use etcd's JSON gateway directly. Each call is one request to one member, so no
// client library can retry a write or repair a watch without the history showing it.

interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string;
  readonly lease?: string;
}

interface Response {
  readonly header: { readonly revision: string };
  readonly kvs?: KeyValue[];
  readonly succeeded?: boolean;
  readonly grantedTTL?: string;
  readonly responses?: { readonly response_range?: { readonly kvs?: KeyValue[] } }[];
}

interface Connection {
  readonly endpoint: string;
  readonly agent: Agent | false;
  readonly signal: AbortSignal;
}

const encode = (plain: string) => Buffer.from(plain).toString('base64');
const decode = (base64 = '') => Buffer.from(base64, 'base64').toString();

function versionOf(pair: KeyValue | undefined): Version {
  return { value: decode(pair?.value), revision: Number(pair?.mod_revision ?? 0) };
}

async function post(connection: Connection, path: string, body: object): Promise<IncomingMessage> {
  const { endpoint, agent, signal } = connection;
  const request = httpRequest(`http://${endpoint}/v3/${path}`, { method: 'POST', agent, signal });
  // After the headers, an error also ends the response stream, where the caller sees it.
  request.on('error', () => undefined).end(JSON.stringify(body));
  const [response] = await once(request, 'response');
  if (response.statusCode === 200) return response;
  throw new Error(`${response.statusCode} ${await text(response)}`);
}

async function call(connection: Connection, path: string, body: object): Promise<Response> {
  return (await json(await post(connection, path, body))) as Response;
}

async function execute(connection: Connection, request: Request): Promise<Result> {
  const key = encode(request.key);
  if (request.kind === 'get') {
    const { header, kvs } = await call(connection, 'kv/range', { key });
    return { outcome: 'ok', revision: Number(header.revision), found: versionOf(kvs?.[0]) };
  }
  const put = { key, value: encode(request.value) };
  if (request.kind === 'put') {
    const { header } = await call(connection, 'kv/put', put);
    return { outcome: 'ok', revision: Number(header.revision) };
  }
  const condition =
    request.expected === ''
      ? { target: 'VERSION', version: 0 }
      : { target: 'VALUE', value: encode(request.expected) };
  const { header, succeeded, responses } = await call(connection, 'kv/txn', {
    compare: [{ key, result: 'EQUAL', ...condition }],
    success: [{ request_put: put }],
    failure: [{ request_range: { key } }],
  });
  const revision = Number(header.revision);
  if (succeeded) return { outcome: 'ok', revision, swapped: true };
  const found = versionOf(responses?.[0]?.response_range?.kvs?.[0]);
  return { outcome: 'ok', revision, swapped: false, found };
}

/** Sends a request once. Only a refused connection proves that the request had no effect. */
export function send(connection: Connection, request: Request): Promise<Result> {
  return execute(connection, request).catch((error) => ({
    outcome: error.code === 'ECONNREFUSED' ? 'failed' : 'unknown',
    error: error.message,
  }));
}

export async function compact(endpoint: string, revision: number): Promise<void> {
  const connection = { endpoint, agent: false, signal: AbortSignal.timeout(60_000) } as const;
  await call(connection, 'kv/compaction', { revision, physical: true });
}

/** Returns a key's value and lease, or null if the key does not exist or has no lease. */
export async function readLeased(endpoint: string, key: string) {
  const connection = { endpoint, agent: false, signal: AbortSignal.timeout(60_000) } as const;
  const [pair] = (await call(connection, 'kv/range', { key: encode(key) })).kvs ?? [];
  if (pair?.lease === undefined) return null;
  const { grantedTTL } = await call(connection, 'lease/timetolive', { ID: pair.lease });
  return { value: decode(pair.value), leaseId: pair.lease, ttlMs: Number(grantedTTL ?? 0) * 1_000 };
}

export async function revokeLease(endpoint: string, leaseId: string): Promise<void> {
  const connection = { endpoint, agent: false, signal: AbortSignal.timeout(60_000) } as const;
  await call(connection, 'lease/revoke', { ID: leaseId });
}

/** Yields the events of all keys under `directory`, unfiltered, until the watch breaks. */
export async function* watch(
  connection: Connection,
  { directory, fromRevision }: { directory: string; fromRevision: number },
): AsyncGenerator<WatchEvent> {
  const range = { key: encode(`${directory}/`), range_end: encode(`${directory}0`) };
  const body = { create_request: { ...range, start_revision: fromRevision } };
  const response = await post(connection, 'watch', body);
  let incomplete = '';
  for await (const chunk of response.setEncoding('utf8')) {
    const lines = `${incomplete}${chunk}`.split('\n');
    incomplete = lines.pop() ?? '';
    for (const line of lines) {
      const { result } = JSON.parse(line);
      if (result === undefined || result.canceled) throw new Error(line);
      for (const { kv } of result.events ?? []) {
        yield { endpoint: connection.endpoint, key: decode(kv.key), ...versionOf(kv) };
      }
    }
  }
}
