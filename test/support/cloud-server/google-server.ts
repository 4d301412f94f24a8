import { createHash, randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type CloudObject,
  type CloudRequest,
  type CloudResponse,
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
    if (pathname.startsWith('/session/')) return uploadChunk(request, { server, sessions });
    const [, bucket, name] = /\/storage\/v1\/b\/([^/]+)\/o\/?(.*)$/.exec(pathname) ?? [];
    if (bucket !== 'backups') return json(404, {});
    if (method === 'POST') return startUpload(request, { server, sessions });
    if (!name) return listing(searchParams, server);
    const key = decodeURIComponent(name);
    const found = server.objects.get(key);
    if (found === undefined) return json(404, {});
    const requiredGeneration = searchParams.get('ifGenerationMatch');
    if (requiredGeneration !== null && requiredGeneration !== found.version) return json(412, {});
    if (method === 'DELETE') {
      server.objects.delete(key);
      return { status: 204 };
    }
    if (searchParams.get('alt') !== 'media') return json(200, objectResource(found));
    const read = { 'x-goog-generation': found.version, 'content-type': 'application/octet-stream' };
    const status = headers.range === undefined ? 200 : 206;
    return { status, headers: read, body: rangeOf(found.bytes, headers.range) };
  });
}

/** Writes a workload identity file for GOOGLE_APPLICATION_CREDENTIALS. */
export async function writeCredentials(directory: string, { url }: CloudServer): Promise<string> {
  const file = join(directory, 'identity');
  await writeFile(file, identity);
  const credentials = {
    type: 'external_account',
    audience:
      '//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/a/providers/b',
    subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
    token_url: `${url}/token`,
    credential_source: { file },
  };
  const path = join(directory, 'credentials.json');
  await writeFile(path, JSON.stringify(credentials));
  return path;
}

function token(body: Buffer): CloudResponse {
  const subjectToken = new URLSearchParams(body.toString()).get('subject_token');
  if (subjectToken !== identity) return json(400, { error: 'invalid_grant' });
  return json(200, { access_token: accessToken, expires_in: 3600, token_type: 'Bearer' });
}

interface Uploads {
  readonly server: CloudServer;
  readonly sessions: Map<string, Session>;
}

function startUpload({ url, body }: CloudRequest, { server, sessions }: Uploads): CloudResponse {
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

function uploadChunk({ method, url, headers, body }: CloudRequest, to: Uploads): CloudResponse {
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
  if (written?.metadata === session.metadata) return json(200, objectResource(written));
  if (first !== undefined && Number(first) !== session.bytes.length) return json(400, {});
  if (total === '*' && body.length % (256 * 1024) !== 0) return json(400, {});
  session.bytes = Buffer.concat([session.bytes, body]);
  const { bytes, metadata, onlyIfNone, name } = session;
  if (total === '*' || Number(total) !== bytes.length) {
    return { status: 308, headers: bytes.length ? { range: `bytes=0-${bytes.length - 1}` } : {} };
  }
  if (!server.put(name, { bytes, metadata }, onlyIfNone)) return json(412, {});
  const object = server.objects.get(name);
  return object === undefined ? json(500, {}) : json(200, objectResource(object));
}

function listing(params: URLSearchParams, server: CloudServer): CloudResponse {
  const from = params.get('pageToken') ?? params.get('startOffset') ?? '';
  const { names, next } = server.page(params.get('prefix') ?? '', from);
  const items = names.map((name) => ({
    name,
    size: String(server.objects.get(name)?.bytes.length),
  }));
  const kind = 'storage#objects';
  return json(200, { kind, nextPageToken: next, ...(items.length > 0 ? { items } : {}) });
}

function objectResource({ version: generation, metadata, bytes }: CloudObject) {
  return { generation, metadata, md5Hash: createHash('md5').update(bytes).digest('base64') };
}

function json(status: number, body: unknown): CloudResponse {
  const headers = { 'content-type': 'application/json' };
  return { status, headers, body: JSON.stringify(body) };
}
