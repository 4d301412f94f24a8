import { createHash, randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type CloudAnswer,
  type CloudObject,
  type CloudRequest,
  type CloudServer,
  rangeOf,
  startCloudServer,
} from './cloud-server.ts';

const accessToken = 'the-token-of-a-workload';
const identity = 'who this machine is';

interface Session {
  readonly name: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly onlyIfNone: boolean;
  bytes: Buffer;
}

/** Starts a mock Google Cloud Storage with the bucket `backups`, and its token service. */
export async function startGoogleServer(): Promise<CloudServer> {
  const sessions = new Map<string, Session>();
  return startCloudServer((request, server) => {
    const { method, url, headers, body } = request;
    if (url.pathname === '/token') return token(body);
    if (headers.authorization !== `Bearer ${accessToken}`) return json(401, {});
    const { pathname, searchParams } = url;
    if (pathname.startsWith('/session/')) return send(request, { server, sessions });
    const [, bucket, name] = /\/storage\/v1\/b\/([^/]+)\/o\/?(.*)$/.exec(pathname) ?? [];
    if (bucket !== 'backups') return json(404, {});
    if (method === 'POST') return begin(request, { server, sessions });
    if (!name) return listing(searchParams, server);
    const key = decodeURIComponent(name);
    const found = server.objects.get(key);
    if (found === undefined) return json(404, {});
    const wanted = searchParams.get('ifGenerationMatch');
    if (wanted !== null && wanted !== found.version) return json(412, {});
    if (method === 'DELETE') {
      server.objects.delete(key);
      return { status: 204 };
    }
    if (searchParams.get('alt') !== 'media') return json(200, factsOf(found));
    const read = { 'x-goog-generation': found.version, 'content-type': 'application/octet-stream' };
    const status = headers.range === undefined ? 200 : 206;
    return { status, headers: read, body: rangeOf(found.bytes, headers.range) };
  });
}

/** Writes a workload identity file for GOOGLE_APPLICATION_CREDENTIALS. */
export async function writeCredentials(folder: string, { url }: CloudServer): Promise<string> {
  const file = join(folder, 'identity');
  await writeFile(file, identity);
  const credentials = {
    type: 'external_account',
    audience:
      '//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/a/providers/b',
    subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
    token_url: `${url}/token`,
    credential_source: { file },
  };
  const path = join(folder, 'credentials.json');
  await writeFile(path, JSON.stringify(credentials));
  return path;
}

function token(body: Buffer): CloudAnswer {
  const given = new URLSearchParams(body.toString()).get('subject_token');
  if (given !== identity) return json(400, { error: 'invalid_grant' });
  return json(200, { access_token: accessToken, expires_in: 3600, token_type: 'Bearer' });
}

interface Uploads {
  readonly server: CloudServer;
  readonly sessions: Map<string, Session>;
}

function begin({ url, body }: CloudRequest, { server, sessions }: Uploads): CloudAnswer {
  const name = url.searchParams.get('name') ?? '';
  const onlyIfNone = url.searchParams.get('ifGenerationMatch') === '0';
  if (onlyIfNone && server.objects.has(name)) return json(412, {});
  if (url.searchParams.get('uploadType') === 'media') {
    server.put(name, { bytes: body, metadata: {} }, false);
    return json(200, {});
  }
  const { metadata = {} } = JSON.parse(body.toString());
  const id = randomUUID();
  sessions.set(id, { name, metadata, onlyIfNone, bytes: Buffer.alloc(0) });
  return { status: 200, headers: { location: `${server.url}/session/${id}` } };
}

function send({ method, url, headers, body }: CloudRequest, to: Uploads): CloudAnswer {
  const { server, sessions } = to;
  const id = url.pathname.replace('/session/', '');
  const session = sessions.get(id);
  if (session === undefined) return json(404, {});
  if (method === 'DELETE') {
    sessions.delete(id);
    return { status: 499 };
  }
  const [, first, total] =
    /^bytes (?:(\d+)-\d+|\*)\/(\d+|\*)$/.exec(headers['content-range'] ?? '') ?? [];
  const written = server.objects.get(session.name);
  if (written?.metadata === session.metadata) return json(200, factsOf(written));
  if (first !== undefined && Number(first) !== session.bytes.length) return json(400, {});
  if (total === '*' && body.length % (256 * 1024) !== 0) return json(400, {});
  session.bytes = Buffer.concat([session.bytes, body]);
  const { bytes, metadata, onlyIfNone, name } = session;
  if (total === '*' || Number(total) !== bytes.length) {
    return { status: 308, headers: bytes.length ? { range: `bytes=0-${bytes.length - 1}` } : {} };
  }
  if (!server.put(name, { bytes, metadata }, onlyIfNone)) return json(412, {});
  const object = server.objects.get(name);
  return object === undefined ? json(500, {}) : json(200, factsOf(object));
}

function listing(params: URLSearchParams, server: CloudServer): CloudAnswer {
  const from = params.get('pageToken') ?? params.get('startOffset') ?? '';
  const { names, next } = server.page(params.get('prefix') ?? '', from);
  const items = names.map((name) => ({
    name,
    size: String(server.objects.get(name)?.bytes.length),
  }));
  const kind = 'storage#objects';
  return json(200, { kind, nextPageToken: next, ...(items.length > 0 ? { items } : {}) });
}

function factsOf({ version: generation, metadata, bytes }: CloudObject) {
  return { generation, metadata, md5Hash: createHash('md5').update(bytes).digest('base64') };
}

function json(status: number, body: unknown): CloudAnswer {
  const headers = { 'content-type': 'application/json' };
  return { status, headers, body: JSON.stringify(body) };
}
