import { readFileSync } from 'node:fs';
import { Agent as HttpAgent, request as overHttp } from 'node:http';
import { Agent as HttpsAgent, request as overHttps } from 'node:https';
import type { Member, MemberList, MemberStatus } from '../../machines/facts.ts';
import { type ClientFiles, tlsFilesFor } from './client-access.ts';
import { underLoad } from './deadline-under-load.ts';

export interface StoredKey {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
}

type Json = Record<string, unknown>;

/**
 * A client for one etcd member's JSON gateway. It is deliberately not e2d's own client: each call
 * is one request to one member, without retries, failover or caching.
 */
export class EtcdGateway {
  readonly endpoint: string;
  readonly #agent: HttpAgent;
  readonly #scheme: 'http' | 'https';
  readonly #timeoutMs: number | undefined;
  readonly #login: ClientFiles['login'];
  #headers: Record<string, string> = {};

  /** `endpoint` is `host:port`. The default timeout of a call grows with the load. */
  constructor(endpoint: string, timeoutMs?: number) {
    this.endpoint = endpoint;
    this.#timeoutMs = timeoutMs;
    const files = tlsFilesFor(endpoint);
    this.#login = files?.login;
    this.#scheme = files === null ? 'http' : 'https';
    this.#agent =
      files === null
        ? new HttpAgent({ keepAlive: true })
        : new HttpsAgent({
            keepAlive: true,
            ca: readFileSync(files.ca),
            allowPartialTrustChain: true,
            cert: readFileSync(files.certificate),
            key: readFileSync(files.key),
          });
  }

  /** Resolves to the revision of the write. Unlike a read, it has to wait for busy disks. */
  async put(
    key: string,
    value: string,
    timeoutMs = this.#timeoutMs ?? underLoad(10_000),
  ): Promise<number> {
    const body = { key: encode(key), value: encode(value) };
    const response = await this.#call('/v3/kv/put', body, timeoutMs);
    return Number(headerOf(response)['revision']);
  }

  /** Sends a write that every member refuses to apply. */
  async putWithMissingLease(key: string, value: string): Promise<void> {
    const body = { key: encode(key), value: encode(value), lease: '1' };
    await this.#call('/v3/kv/put', body).catch((error: unknown) => {
      if (!String(error).includes('lease not found')) throw error;
    });
  }

  /** Returns all keys with the prefix, from one linearizable read. */
  async list(prefix: string): Promise<StoredKey[]> {
    const bytes = Buffer.from(prefix);
    bytes[bytes.length - 1] = (bytes[bytes.length - 1] ?? 0) + 1;
    const response = await this.#call(
      '/v3/kv/range',
      { key: encode(prefix), range_end: bytes.toString('base64') },
      30_000,
    );
    return listOf(response['kvs']).map((pair) => ({
      key: decode(pair['key']),
      value: decode(pair['value']),
      modRevision: Number(pair['mod_revision']),
    }));
  }

  /** A read that the member may answer only after it has heard from a quorum. */
  async readLinearizably(timeoutMs?: number): Promise<void> {
    await this.#call('/v3/kv/range', { key: encode('linearizable') }, timeoutMs);
  }

  /** Returns the member list. Without `linearizable`, it is the local one and may be stale. */
  async members(options: { readonly linearizable?: boolean } = {}): Promise<MemberList> {
    const linearizable = options.linearizable ?? false;
    const response = await this.#call(
      '/v3/cluster/member/list',
      linearizable ? { linearizable } : {},
    );
    return {
      clusterId: idOf(headerOf(response)['cluster_id']),
      members: listOf(response['members']).map(memberOf),
    };
  }

  async status(timeoutMs?: number): Promise<MemberStatus> {
    const response = await this.#call('/v3/maintenance/status', {}, timeoutMs);
    const header = headerOf(response);
    const leaderId = idOf(response['leader']);
    return {
      memberId: idOf(header['member_id']),
      clusterId: idOf(header['cluster_id']),
      leaderId: leaderId === '0' ? null : leaderId,
      raftTerm: Number(response['raftTerm']),
      raftIndex: Number(response['raftIndex']),
      raftAppliedIndex: Number(response['raftAppliedIndex'] ?? 0),
      revision: Number(header['revision']),
      dbSizeBytes: Number(response['dbSize']),
      version: String(response['version']),
      learner: response['isLearner'] === true,
    };
  }

  close(): void {
    this.#agent.destroy();
  }

  async #call(path: string, body: Json, timeoutMs?: number): Promise<Json> {
    try {
      return await this.#post(path, body, timeoutMs);
    } catch (error) {
      // After a restore, etcd does not reject an old token, but waits for the raft index in it.
      this.#headers = {};
      const needsLogin = /user name is empty|invalid auth token|store is old/.test(String(error));
      if (this.#login === undefined || !needsLogin) throw error;
    }
    const { token } = await this.#post('/v3/auth/authenticate', this.#login, timeoutMs);
    this.#headers = { authorization: String(token) };
    return this.#post(path, body, timeoutMs);
  }

  #post(path: string, body: Json, timeoutMs = this.#timeoutMs ?? underLoad(1_500)): Promise<Json> {
    return new Promise((resolve, reject) => {
      const request = this.#scheme === 'http' ? overHttp : overHttps;
      const req = request(
        `${this.#scheme}://${this.endpoint}${path}`,
        { method: 'POST', agent: this.#agent, headers: this.#headers },
        (res) => {
          const chunks: Buffer[] = [];
          res.on('data', (chunk: Buffer) => chunks.push(chunk));
          res.on('error', reject);
          res.on('end', () => {
            const text = Buffer.concat(chunks).toString();
            if (res.statusCode === 200) resolve(JSON.parse(text) as Json);
            else reject(new Error(`${this.endpoint}${path}: ${res.statusCode} ${text.trim()}`));
          });
        },
      );
      // `AbortSignal.timeout` would also fire, and build an error, after each successful request.
      const abort = () => req.destroy(new Error(`aborted after ${timeoutMs} ms`));
      const deadline = setTimeout(abort, timeoutMs);
      req.on('close', () => clearTimeout(deadline));
      req.on('error', (error) => reject(new Error(`${this.endpoint}${path}: ${error.message}`)));
      req.end(JSON.stringify(body));
    });
  }
}

function memberOf(entry: Json): Member {
  return {
    id: idOf(entry['ID']),
    name: String(entry['name'] ?? ''),
    peerUrls: (entry['peerURLs'] as string[] | undefined) ?? [],
    clientUrls: (entry['clientURLs'] as string[] | undefined) ?? [],
    learner: entry['isLearner'] === true,
  };
}

function headerOf(response: Json): Json {
  return (response['header'] as Json | undefined) ?? {};
}

function listOf(value: unknown): Json[] {
  return (value as Json[] | undefined) ?? [];
}

/** The gateway writes 64-bit ids as decimal strings; etcd logs them as hexadecimal. */
function idOf(value: unknown): string {
  return BigInt(String(value ?? 0)).toString(16);
}

function encode(text: string): string {
  return Buffer.from(text).toString('base64');
}

function decode(value: unknown): string {
  return Buffer.from(String(value ?? ''), 'base64').toString();
}
