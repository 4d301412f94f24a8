import { once } from 'node:events';
import { connect, constants, createServer, type ServerHttp2Session } from 'node:http2';
import type { AddressInfo } from 'node:net';

/** Decides from a request and the first chunk of etcd's reply whether to drop that reply. */
export type DropRule = (method: string, request: Buffer, reply: Buffer) => boolean;

const ignore = () => undefined;

/** Starts a gRPC proxy for one etcd member. It drops a reply by resetting the client's stream. */
export async function startReplyDropper(target: string, shouldDrop: DropRule) {
  const upstream = connect(target).on('error', ignore);
  const sessions = new Set<ServerHttp2Session>();
  const server = createServer().on('session', (session) => sessions.add(session));
  server.on('stream', (near, headers) => {
    const method = headers[':path']?.split('/').at(-1) ?? '';
    const far = upstream.request(headers).on('error', () => near.destroy());
    const request: Buffer[] = [];
    let trailers = {};
    near.on('error', ignore).on('close', () => far.close(constants.NGHTTP2_CANCEL));
    near.on('data', (chunk: Buffer) => request.push(chunk)).pipe(far);
    near.on('wantTrailers', () => near.sendTrailers(trailers));
    far.on('trailers', (received) => {
      trailers = received;
    });
    far.on('response', (response) => {
      if (near.closed || near.destroyed) return;
      // An error has no body.
      if ('grpc-status' in response) return near.respond(response, { endStream: true });
      far.once('data', (reply: Buffer) => {
        if (near.closed || near.destroyed) return;
        if (shouldDrop(method, Buffer.concat(request), reply)) {
          near.destroy(new Error('the reply was dropped'));
          return;
        }
        near.respond(response, { waitForTrailers: true });
        near.write(reply);
        far.pipe(near);
      });
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop() {
      server.close();
      for (const session of [upstream, ...sessions]) session.destroy();
    },
  };
}

/** Reads `succeeded` of a `TxnResponse`: field 2, after the gRPC prefix and the header field. */
export function isAppliedTxn(reply: Buffer): boolean {
  const afterHeader = 7 + reply.readUInt8(6);
  return reply[afterHeader] === 0x10 && reply[afterHeader + 1] === 1;
}
