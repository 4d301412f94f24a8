import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { CertificateAuthority } from './certificates.ts';

/** Only the test's proxy resolves this name. e2d never uses a proxy for loopback. */
export const proxiedHost = 'releases.test';

async function listen(server: Server): Promise<number> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => sockets.add(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}

/** Serves the same files over HTTPS and plain HTTP on loopback, until the test ends. */
export async function startReleaseSite(directory: string) {
  const files = new Map<string, Buffer | string | RequestListener>();
  const requests: { path: string; authorization: string | undefined }[] = [];
  const respond: RequestListener = (request, response) => {
    const { url: path = '', headers } = request;
    requests.push({ path, authorization: headers.authorization });
    const file = files.get(path);
    if (typeof file === 'function') file(request, response);
    else response.writeHead(file === undefined ? 404 : 200).end(file);
  };
  const ca = new CertificateAuthority();
  const caFile = join(directory, 'release-ca.crt');
  writeFileSync(caFile, ca.certificate);
  const { certificate: cert, key } = ca.issue('site', ['127.0.0.1'], { dnsNames: [proxiedHost] });
  const port = await listen(createTlsServer({ cert, key }, respond));
  const plainUrl = `http://127.0.0.1:${await listen(createServer(respond))}`;
  return { files, requests, caFile, port, url: `https://127.0.0.1:${port}`, plainUrl };
}

/** Starts a proxy that sends every tunnel to one loopback port, unless `refusal` is set. */
export async function startProxy(targetPort: number) {
  const server = createServer().on('connect', ({ url, headers }, client: Socket) => {
    proxy.tunnels.push({ to: url, authorization: headers['proxy-authorization'] });
    proxy.clients.push(client.on('error', () => client.destroy()));
    if (proxy.refusal !== null) return void client.resume().write(proxy.refusal);
    const target = connect(targetPort, '127.0.0.1', () => {
      client.write('HTTP/1.1 200 OK\r\n\r\n');
      client.pipe(target).pipe(client);
    });
    target.on('error', () => client.destroy());
    client.on('close', () => target.destroy());
  });
  const proxy = {
    host: `127.0.0.1:${await listen(server)}`,
    tunnels: [] as { to: string | undefined; authorization: string | undefined }[],
    clients: [] as Socket[],
    /** What the proxy sends instead of opening a tunnel. An empty text makes it hang. */
    refusal: null as string | null,
  };
  return proxy;
}

/**
 * Returns the variables that make a process stall in each TLS handshake. As on a busy machine, the
 * server's first answer then arrives before the request has its socket.
 */
export function stallInHandshakes(directory: string) {
  const file = join(directory, 'stall.cjs');
  const script = `const tls = require('node:tls');
    const { connect } = tls;
    tls.connect = (...args) => {
      const socket = connect(...args);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
      return socket;
    };`;
  writeFileSync(file, script);
  return { NODE_OPTIONS: `--require ${file}` };
}

export function redirectTo(location: string): RequestListener {
  return (_, response) => void response.writeHead(302, { location }).end();
}

/** Returns a `SHA256SUMS` file as etcd's release script writes it. */
export function checksumFile(version: string, sums: Readonly<Record<string, string>>): string {
  const lines = Object.entries(sums).map(
    ([arch, sum]) => `${sum}  etcd-v${version}-linux-${arch}.tar.gz\n`,
  );
  return `${'d'.repeat(64)}  etcd-v${version}-darwin-arm64.zip\n${lines.join('')}`;
}

export const [ownArch, otherArch] =
  process.arch === 'arm64' ? (['arm64', 'amd64'] as const) : (['amd64', 'arm64'] as const);
