import { createHash, createHmac } from 'node:crypto';
import {
  type CloudRequest,
  type CloudResponse,
  type CloudServer,
  rangeOf,
  startCloudServer,
} from './cloud-server.ts';

const account = 'teststore';
const key = Buffer.from('the key of a storage account').toString('base64');

export interface AzureServer {
  readonly server: CloudServer;
  /** The Azure connection string, which includes the key. */
  readonly connection: string;
}

/**
 * Starts a mock Azure Blob Storage with the container `backups`. It verifies signatures and
 * checksums.
 */
export async function startAzureServer(): Promise<AzureServer> {
  const blocks = new Map<string, Buffer>();
  const server = await startCloudServer((request, { objects }) => {
    if (!isSigned(request)) return errorResponse(403, 'AuthenticationFailed');
    const { method, url } = request;
    const [, , container, ...path] = url.pathname.split('/').map(decodeURIComponent);
    if (container !== 'backups') return errorResponse(404, 'ContainerNotFound');
    if (url.searchParams.get('comp') === 'list') return listing(url, server);
    const name = path.join('/');
    if (method === 'PUT') return write(name, { request, server, blocks });
    const found = objects.get(name);
    if (found === undefined) return errorResponse(404, 'BlobNotFound');
    const ifMatch = request.headers['if-match'];
    if (ifMatch !== undefined && ifMatch !== found.version)
      return errorResponse(412, 'ConditionNotMet');
    if (method === 'DELETE') {
      objects.delete(name);
      return { status: 202 };
    }
    const range = request.headers['x-ms-range'] ?? request.headers.range;
    const body = rangeOf(found.bytes, String(range));
    const headers = { etag: found.version, ...found.metadata };
    return { status: range === undefined ? 200 : 206, headers, body };
  });
  const endpoint = `BlobEndpoint=${server.url}/${account}`;
  const access = `AccountName=${account};AccountKey=${key}`;
  return { server, connection: `DefaultEndpointsProtocol=http;${access};${endpoint}` };
}

interface WriteContext {
  readonly request: CloudRequest;
  readonly server: CloudServer;
  /** The uploaded blocks, by blob name and block ID. */
  readonly blocks: Map<string, Buffer>;
}

function write(name: string, { request, server, blocks }: WriteContext): CloudResponse {
  const { url, headers, body } = request;
  const md5 = headers['content-md5'] ?? headers['x-ms-blob-content-md5'];
  const md5Matches = createHash('md5').update(body).digest('base64') === md5;
  const operation = url.searchParams.get('comp');
  if (md5 !== undefined && !md5Matches) return errorResponse(400, 'Md5Mismatch');
  if (operation === 'block') {
    blocks.set(`${name} ${url.searchParams.get('blockid')}`, body);
    return { status: 201 };
  }
  const ids = [...body.toString().matchAll(/<Latest>(.*?)<\/Latest>/g)].map(([, id]) => id);
  const parts = operation === 'blocklist' ? ids.map((id) => blocks.get(`${name} ${id}`)) : [body];
  const foundParts = parts.filter((part) => part !== undefined);
  if (foundParts.length < parts.length) return errorResponse(400, 'InvalidBlockList');
  const metadata = Object.fromEntries(
    Object.entries(headers).filter(([header]) => header.startsWith('x-ms-meta-')),
  ) as Record<string, string>;
  const isNew = headers['if-none-match'] === '*';
  const isWritten = server.put(name, { bytes: Buffer.concat(foundParts), metadata }, isNew);
  return isWritten ? { status: 201 } : errorResponse(409, 'BlobAlreadyExists');
}

function listing({ searchParams }: URL, server: CloudServer): CloudResponse {
  const from = searchParams.get('marker') || searchParams.get('startFrom') || '';
  const { names, next = '' } = server.page(searchParams.get('prefix') ?? '', from);
  const blobs = names.map((name) => {
    const size = server.objects.get(name)?.bytes.length;
    const properties = `<Properties><Content-Length>${size}</Content-Length></Properties>`;
    return `<Blob><Name>${escaped(name)}</Name>${properties}</Blob>`;
  });
  const page = `<Blobs>${blobs.join('')}</Blobs><NextMarker>${escaped(next)}</NextMarker>`;
  const root = `EnumerationResults ServiceEndpoint="${server.url}/" ContainerName="backups"`;
  const body = `<?xml version="1.0" encoding="utf-8"?><${root}>${page}</EnumerationResults>`;
  return { status: 200, headers: { 'content-type': 'application/xml' }, body };
}

function errorResponse(status: number, code: string): CloudResponse {
  const headers = { 'x-ms-error-code': code, 'content-type': 'application/xml' };
  return { status, headers, body: `<?xml version="1.0"?><Error><Code>${code}</Code></Error>` };
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

const signedHeaders = [
  ...['content-encoding', 'content-language', 'content-length', 'content-md5', 'content-type'],
  ...['date', 'if-modified-since', 'if-match', 'if-none-match', 'if-unmodified-since', 'range'],
];

/** Implements Azure's "Authorize with Shared Key". */
function isSigned({ method, url, headers }: CloudRequest): boolean {
  const values = signedHeaders.map((name) => String(headers[name] ?? '').replace(/^0$/, ''));
  const msHeaders = Object.keys(headers).filter((name) => name.startsWith('x-ms-'));
  const query = [...url.searchParams].map(([name, value]) => `\n${name.toLowerCase()}:${value}`);
  const text = [
    ...[method, ...values],
    ...msHeaders.sort().map((name) => `${name}:${headers[name]}`),
    `/${account}${url.pathname}${query.sort().join('')}`,
  ].join('\n');
  const signature = createHmac('sha256', Buffer.from(key, 'base64')).update(text).digest('base64');
  return headers.authorization === `SharedKey ${account}:${signature}`;
}
