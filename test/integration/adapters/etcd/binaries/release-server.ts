import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';

export interface ReleaseServer extends AsyncDisposable {
  /** Ends with a slash. */
  readonly url: string;
  readonly requests: IncomingMessage[];
}

/**
 * Starts an HTTP server on loopback. The nth request gets the nth answer, and the last answer
 * repeats.
 */
export async function serve(
  ...answers: ((response: ServerResponse) => void)[]
): Promise<ReleaseServer> {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const respond = answers[Math.min(requests.length, answers.length - 1)];
    requests.push(request);
    respond?.(response);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no TCP address');
  const dispose = async () => {
    server.closeAllConnections();
    server.close();
    await once(server, 'close');
  };
  return {
    url: `http://127.0.0.1:${address.port}/`,
    requests,
    [Symbol.asyncDispose]: dispose,
  };
}

export const answers = {
  whole: (bytes: Buffer) => (response: ServerResponse) =>
    void response.writeHead(200, { 'content-length': bytes.length }).end(bytes),

  /** Announces the full length, sends half, and disconnects. */
  half: (bytes: Buffer) => (response: ServerResponse) => {
    response.writeHead(200, { 'content-length': bytes.length });
    response.write(bytes.subarray(0, bytes.length / 2), () => response.destroy());
  },

  /** Sends half and then stalls without disconnecting. */
  stuck: (bytes: Buffer) => (response: ServerResponse) => {
    response.writeHead(200, { 'content-length': bytes.length });
    response.write(bytes.subarray(0, bytes.length / 2));
  },

  status: (code: number) => (response: ServerResponse) => void response.writeHead(code).end(),

  silence: () => undefined,
};
