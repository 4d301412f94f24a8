import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { CertificateAuthority } from './certificates.ts';

interface StoredObject {
  readonly metadata: {
    readonly name: string;
    readonly resourceVersion?: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
}

/**
 * A mock Kubernetes API server. It supports equality label selectors and resource versions, and
 * answers 404 and 409 as documented.
 */
export class KubernetesServer {
  /** The objects by their paths. */
  readonly objects = new Map<string, StoredObject & Record<string, unknown>>();
  /** Every change, as method and path. */
  readonly changes: string[] = [];
  /** The namespaces that exist. */
  readonly namespaces = new Set(['kube-system']);
  /** If set, every write is rejected as invalid, with this message. */
  rejection: string | null = null;
  #version = 0;
  port = 0;

  static async start(authority: CertificateAuthority): Promise<KubernetesServer> {
    const mock = new KubernetesServer();
    const { certificate: cert, key } = authority.issue('kube-apiserver', ['127.0.0.1']);
    const server = createServer({ cert, key }, async (request, response) => {
      const { status, body } = await mock.#respond(request);
      response.writeHead(status, { 'content-type': 'application/json' });
      response.end(JSON.stringify(body));
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => void server.close());
    mock.port = (server.address() as AddressInfo).port;
    return mock;
  }

  async #respond(request: IncomingMessage): Promise<{ status: number; body: unknown }> {
    const { method = 'GET', headers } = request;
    const { pathname: path, searchParams } = new URL(request.url ?? '/', 'https://api');
    if (headers.authorization !== 'Bearer a-token') return { status: 403, body: failure };
    const existing = this.objects.get(path);
    if (method === 'GET') {
      const selector = searchParams.get('labelSelector');
      if (selector !== null) return { status: 200, body: this.#list(path, selector) };
      return existing ? { status: 200, body: existing } : { status: 404, body: failure };
    }
    const namespace = path.split('/namespaces/')[1]?.split('/')[0] ?? '';
    if (!this.namespaces.has(namespace)) return { status: 404, body: failure };
    const { rejection: message } = this;
    if (message !== null) return { status: 422, body: { ...failure, message } };
    this.changes.push(`${method} ${path}`);
    if (method === 'DELETE') return { status: this.objects.delete(path) ? 200 : 404, body: {} };
    const sent = JSON.parse(await text(request)) as StoredObject & Record<string, unknown>;
    const objectPath = method === 'POST' ? `${path}/${sent.metadata.name}` : path;
    const version = this.objects.get(objectPath)?.metadata.resourceVersion;
    if (sent.metadata.resourceVersion !== version) return { status: 409, body: failure };
    this.put(objectPath, sent);
    return { status: method === 'POST' ? 201 : 200, body: this.objects.get(objectPath) };
  }

  #list(path: string, selector: string) {
    const pairs = selector.split(',').map((pair) => pair.split('='));
    const items = [...this.objects]
      .filter(([objectPath]) => objectPath.startsWith(`${path}/`))
      .map(([, object]) => object)
      .filter(({ metadata: { labels = {} } }) =>
        pairs.every(([name = '', value]) => labels[name] === value),
      );
    return { kind: 'List', items };
  }

  put(objectPath: string, object: StoredObject & Record<string, unknown>): void {
    this.#version += 1;
    const metadata = { ...object.metadata, resourceVersion: String(this.#version) };
    this.objects.set(objectPath, { ...object, metadata });
  }
}

const failure = { kind: 'Status', status: 'Failure' };
