import { createConnection } from 'node:net';
import { type PageServer, startPageServer } from '../../../src/tools/inspect-page/page-server.ts';
import type { SeededRandom } from '../../../src/tools/simulation/seeded-random.ts';
import type { Target } from '../fuzz.ts';

const body = 'what only who was let in may see';
const types = { type: 'text/html; charset=utf-8', body };
const files = new Map([
  ['/', types],
  ['/page.js', types],
]);
const noRequest = new Error('no request');
const head = 'Host: NAME\r\nCookie: a=b; COOKIE\r\n';

/** The server, and the browser's session with it. */
interface Session {
  readonly server: PageServer;
  readonly port: number;
  readonly cookie: string;
}

async function openSession(): Promise<Session> {
  const ask = () => Promise.reject(new Error('nobody answers'));
  const server = await startPageServer({ files, ask, port: 0 });
  const port = Number(new URL(server.url).port);
  const name = `127.0.0.1:${port}`;
  const path = new URL(server.loginUrl).pathname;
  const response = await exchange(
    port,
    Buffer.from(`GET ${path} HTTP/1.1\r\nHost: ${name}\r\n\r\n`),
  );
  return { server, port, cookie: /Set-Cookie: ([^;]+)/.exec(response)?.[1] ?? '' };
}

/** Reads until the server closes the connection, which it does after the client's end of input. */
function exchange(port: number, input: Uint8Array): Promise<string> {
  return new Promise((resolve) => {
    const socket = createConnection({ host: '127.0.0.1', port });
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(Buffer.concat(chunks).toString('latin1')));
    socket.end(input);
  });
}

/** The answer may contain several pipelined responses. */
function checkResponse(response: string, input: string, { server, cookie }: Session): void {
  const statuses = [...response.matchAll(/^HTTP\/1\.1 (\d{3}) /gm)].map(([, status]) => status);
  const unexpectedStatus = statuses.find(
    (status) => !/^(100|200|303|40[0-9]|41[347]|431)$/.test(status ?? ''),
  );
  if (unexpectedStatus !== undefined) throw new Error(`it answers ${unexpectedStatus}`);
  const secrets = [cookie.split('=')[1] ?? '', new URL(server.loginUrl).pathname];
  const sentSecrets = secrets.filter((secret) => input.includes(secret));
  if (sentSecrets.length === 0 && /^HTTP\/1\.1 (200|303) /m.test(response)) {
    throw new Error('somebody was let in');
  }
  if (sentSecrets.length === 0 && response.includes(body)) throw new Error('the page was shown');
  const answers = response.split(/^(?=HTTP\/1\.1 )/m);
  const withPolicy = answers.filter((one) => /\n[^\r]*'none'/.test(one));
  const lacksPolicy = statuses.filter((status) => status === '200').length > withPolicy.length;
  if (lacksPolicy) throw new Error('an answer without a policy');
  const oversized = answers.find((one) => one.length > 1_000_000);
  if (oversized !== undefined) throw new Error(`an answer of ${oversized.length} characters`);
  if (answers.length > input.split('\n').length) throw new Error('more answers than requests');
}

function requests(): Target {
  let session: Promise<Session> | null = null;
  return {
    name: 'inspect page requests',
    corpus: [
      `GET / HTTP/1.1\r\n${head}\r\n`,
      `GET /page.js?x HTTP/1.1\r\n${head}Accept: */*\r\n\r\nGET /../x HTTP/1.0\r\n${head}\r\n`,
      `GET /live HTTP/1.1\r\n${head}Accept: text/event-stream\r\n\r\n`,
      `GET ENTRANCE HTTP/1.1\r\nHost: NAME\r\n\r\n`,
      `POST / HTTP/1.1\r\n${head}Content-Length: 5\r\n\r\nhello`,
      `GET / HTTP/1.1\r\n${head}Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n`,
    ],
    words: [
      ...['\r\n', '\r\n\r\n', 'Host: localhost\r\n', 'Cookie: ', 'http://NAME', '/live', ' ', '\0'],
      ...['Connection: upgrade\r\nUpgrade: websocket\r\n', 'Expect: 100-continue\r\n', 'CONNECT'],
    ],
    maxMs: 1000,
    expected: (error) => error === noRequest,
    async feed(input, random: SeededRandom) {
      session ??= openSession();
      const current = await session;
      const { server, port, cookie } = current;
      const useValidCookie = random.chance(0.7);
      const text = Buffer.from(input)
        .toString('latin1')
        .replaceAll('NAME', `127.0.0.1:${port}`)
        .replaceAll('COOKIE', useValidCookie ? cookie : `${cookie.slice(0, -1)}_`)
        .replaceAll('ENTRANCE', new URL(server.loginUrl).pathname);
      const response = await exchange(port, Buffer.from(text, 'latin1'));
      checkResponse(response, text, current);
      if (response === '') throw noRequest;
    },
    async close() {
      await (await session)?.server.close();
      session = null;
    },
  };
}

export const inspectPageTargets: readonly Target[] = [requests()];
