import { once } from 'node:events';
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http';
import { LoopbackBlock } from '../loopback.ts';

export interface CloudRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface CloudResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string | number>>;
  readonly body?: string | Buffer;
}

/** A fault for the next request whose method and URL match. */
export interface CloudFault {
  readonly on: RegExp;
  /** Sent instead of handling the request. */
  readonly answer?: CloudResponse;
  /** Handles the request, but resets the connection instead of answering. */
  readonly loseAnswer?: true;
  /** Resets the connection after this many bytes of the answer. */
  readonly cutAfterBytes?: number;
  /** Flips a bit in the request body. */
  readonly flipBit?: true;
}

/** A stored object. */
export interface CloudObject {
  readonly bytes: Buffer;
  readonly version: string;
  /** User metadata, by name. */
  readonly metadata: Readonly<Record<string, string>>;
}

export class CloudServer {
  readonly objects = new Map<string, CloudObject>();
  /** The method and URL of every request so far. */
  readonly requests: string[] = [];
  readonly url: string;
  /** The maximum number of objects in a page of a listing. */
  pageSize = 1_000;
  #versions = 0;
  #faults: readonly CloudFault[] = [];
  readonly #handle: (request: CloudRequest, server: CloudServer) => CloudResponse;
  readonly #server = createServer((incoming, res) => void this.#respond(incoming, res));

  constructor(host: string, handle: (request: CloudRequest, server: CloudServer) => CloudResponse) {
    this.url = `http://${host}:9000`;
    this.#handle = handle;
  }

  fail(fault: CloudFault): void {
    this.#faults = [...this.#faults, fault];
  }

  /** Returns false if the object exists and `onlyIfNone` is set. */
  put(key: string, object: Omit<CloudObject, 'version'>, onlyIfNone: boolean): boolean {
    if (onlyIfNone && this.objects.has(key)) return false;
    this.#versions += 1;
    this.objects.set(key, { ...object, version: String(this.#versions) });
    return true;
  }

  /**
   * Returns a page of the names with this prefix, starting at `from`, and the next page's start.
   */
  page(prefix: string, from: string) {
    const names = [...this.objects.keys()].sort().filter((key) => key.startsWith(prefix));
    const rest = names.filter((key) => key >= from);
    return { names: rest.slice(0, this.pageSize), next: rest[this.pageSize] };
  }

  async open(): Promise<void> {
    this.#server.listen(9000, new URL(this.url).hostname);
    await once(this.#server, 'listening');
  }

  async close(): Promise<void> {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #respond(incoming: IncomingMessage, res: ServerResponse): Promise<void> {
    const { method = 'GET', headers } = incoming;
    const url = new URL(incoming.url ?? '/', this.url);
    const line = `${method} ${url.pathname}${url.search}`;
    this.requests.push(line);
    const fault = this.#faults.find(({ on }) => on.test(line));
    this.#faults = this.#faults.filter((one) => one !== fault);
    const chunks: Buffer[] = [];
    try {
      for await (const chunk of incoming) chunks.push(chunk);
    } catch {
      return;
    }
    const body = Buffer.concat(chunks);
    if (fault?.flipBit) body.writeUInt8(body.readUInt8(0) ^ 1, 0);
    const answer = fault?.answer ?? this.#handle({ method, url, headers, body }, this);
    const bytes = Buffer.from(answer.body ?? '');
    if (fault?.loseAnswer) return void res.socket?.resetAndDestroy();
    res.writeHead(answer.status, { 'content-length': bytes.length, ...answer.headers });
    if (fault?.cutAfterBytes === undefined) return void res.end(method === 'HEAD' ? '' : bytes);
    res.write(bytes.subarray(0, fault.cutAfterBytes), () => res.socket?.resetAndDestroy());
  }
}

/** Starts a mock cloud server on loopback. It implements what e2d uses, and can inject faults. */
export async function startCloudServer(
  handle: (request: CloudRequest, server: CloudServer) => CloudResponse,
): Promise<CloudServer> {
  const server = new CloudServer(new LoopbackBlock().next(), handle);
  await server.open();
  return server;
}

/** The part of an object that a `Range` header asks for. */
export function rangeOf(bytes: Buffer, range: string | undefined): Buffer {
  return bytes.subarray(Number(/^bytes=(\d+)-/.exec(range ?? '')?.[1] ?? 0));
}
