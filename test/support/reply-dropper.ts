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
  server.on('stream', (clientStream, headers) => {
    const method = headers[':path']?.split('/').at(-1) ?? '';
    const upstreamStream = upstream.request(headers).on('error', () => clientStream.destroy());
    const request: Buffer[] = [];
    let trailers = {};
    clientStream
      .on('error', ignore)
      .on('close', () => upstreamStream.close(constants.NGHTTP2_CANCEL));
    clientStream.on('data', (chunk: Buffer) => request.push(chunk)).pipe(upstreamStream);
    clientStream.on('wantTrailers', () => clientStream.sendTrailers(trailers));
    upstreamStream.on('trailers', (received) => {
      trailers = received;
    });
    upstreamStream.on('response', (response) => {
      if (clientStream.closed || clientStream.destroyed) return;
      // An error has no body.
      if ('grpc-status' in response) return clientStream.respond(response, { endStream: true });
      upstreamStream.once('data', (reply: Buffer) => {
        if (clientStream.closed || clientStream.destroyed) return;
        if (shouldDrop(method, Buffer.concat(request), reply)) {
          clientStream.destroy(new Error('the reply was dropped'));
          return;
        }
        clientStream.respond(response, { waitForTrailers: true });
        clientStream.write(reply);
        upstreamStream.pipe(clientStream);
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
