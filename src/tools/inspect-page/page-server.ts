import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { anySignal } from '../../base/clock/deadline.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { type FetchReport, followReports } from './live-reports.ts';
import type { PageFile } from './page-files.ts';
import { SessionGate } from './session-gate.ts';

const host = '127.0.0.1';
const pollMs = 250;

/** The page may load resources and scripts only from this server, and may not be framed. */
const headers = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cache-Control': 'no-store',
} as const;

export interface PageServerOptions {
  /** Keyed by URL path. `/` is the page itself. */
  readonly files: ReadonlyMap<string, PageFile>;
  /** Fetches one report from the daemon. */
  readonly ask: FetchReport;
  /** 0 lets the system choose a free port. */
  readonly port: number;
}

export interface PageServer {
  /** The address of the page. */
  readonly url: string;
  /** The one-time URL that admits a browser. Whoever opens it first gets sole access. */
  readonly loginUrl: string;
  /** Closes every connection immediately. */
  close(): Promise<void>;
}

/**
 * Serves the page and its data on 127.0.0.1. Every local user can connect there, so only the
 * browser that used `loginUrl` is answered. Throws `E2D_PORT_TAKEN`, or `E2D_PAGE_SERVER` if it
 * cannot listen for another reason.
 */
export async function startPageServer(options: PageServerOptions): Promise<PageServer> {
  const shutdown = new AbortController();
  let hosts: readonly string[] = [];
  let gate: SessionGate | null = null;
  const server = createServer((request, response) => {
    if (!isAllowed(request, response, hosts)) return;
    if (gate?.authorize(request, response) === true) {
      respond(request, response, options, shutdown.signal);
    }
  });
  const port = await listen(server, options.port);
  hosts = [`${host}:${port}`, `localhost:${port}`];
  gate = new SessionGate(port, (response, message) => refuse(response, 403, message), headers);
  const url = `http://${host}:${port}/`;
  return {
    url,
    loginUrl: url + gate.loginPath.slice(1),
    async close() {
      shutdown.abort();
      const closed = once(server, 'close');
      server.close();
      server.closeAllConnections();
      await closed;
    },
  };
}

async function listen(server: Server, port: number): Promise<number> {
  try {
    server.listen(port, host);
    await once(server, 'listening');
  } catch (cause) {
    throw cannotListen(port, cause);
  }
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : port;
}

function cannotListen(port: number, cause: unknown): E2dError {
  const isInUse = cause instanceof Error && 'code' in cause && cause.code === 'EADDRINUSE';
  return isInUse
    ? new E2dError(`Port ${port} on ${host} is already in use.`, {
        code: 'E2D_PORT_TAKEN',
        remedy: 'Pass a free port with --port, or omit --port to pick one automatically.',
        cause,
      })
    : new E2dError(`Cannot serve the page on ${host}:${port}: ${textOf(cause)}.`, {
        code: 'E2D_PAGE_SERVER',
        remedy: 'Omit --port to pick a port automatically.',
        cause,
      });
}

/**
 * Allows only GET requests for this host. Another site can make its name resolve to this machine
 * (DNS rebinding), but its requests still carry that name.
 */
function isAllowed(
  request: IncomingMessage,
  response: ServerResponse,
  hosts: readonly string[],
): boolean {
  if (!hosts.includes(request.headers.host?.toLowerCase() ?? '')) {
    refuse(response, 403, 'Open the exact URL that e2d printed.');
    return false;
  }
  if (request.method !== 'GET') {
    refuse(response, 405, 'This page is read-only.', { Allow: 'GET' });
    return false;
  }
  return true;
}

function respond(
  request: IncomingMessage,
  response: ServerResponse,
  { files, ask: fetchReport }: PageServerOptions,
  shutdown: AbortSignal,
): void {
  const path = (request.url ?? '/').split('?', 1)[0] ?? '/';
  if (path === '/live') {
    void stream(response, fetchReport, shutdown);
    return;
  }
  const file = files.get(path);
  if (file === undefined) {
    refuse(response, 404, 'Not found.');
  } else {
    response.writeHead(200, { ...headers, 'Content-Type': file.type });
    response.end(file.body);
  }
}

function refuse(
  response: ServerResponse,
  status: number,
  message: string,
  extraHeaders: Readonly<Record<string, string>> = {},
): void {
  response.writeHead(status, {
    ...headers,
    ...extraHeaders,
    'Content-Type': 'text/plain; charset=utf-8',
  });
  response.end(`${message}\n`);
}

/** Sends a server-sent event for each update, until the client disconnects. */
async function stream(
  response: ServerResponse,
  fetchReport: FetchReport,
  shutdown: AbortSignal,
): Promise<void> {
  const disconnected = new AbortController();
  response.on('close', () => disconnected.abort());
  response.writeHead(200, { ...headers, 'Content-Type': 'text/event-stream; charset=utf-8' });
  response.write('retry: 1000\n\n');
  const signal = anySignal([disconnected.signal, shutdown]);
  for await (const event of followReports({ ask: fetchReport, pollMs, signal })) {
    if (signal.aborted) break;
    const ready = response.write(`event: ${event.kind}\ndata: ${JSON.stringify(event)}\n\n`);
    if (!ready) await once(response, 'drain', { signal }).catch(() => undefined);
  }
  response.end();
}
