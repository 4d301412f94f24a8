import { expect, onTestFinished, test } from 'vitest';
import { encodeWatch } from '../../../../../src/adapters/etcd/client/watch-messages.ts';
import { answersIn } from '../../../../../src/adapters/etcd/client/watch-responses.ts';
import { watchKeys } from '../../../../../src/adapters/etcd/client/watch-stream.ts';
import {
  type Field,
  MessageWriter,
  message,
} from '../../../../../src/adapters/etcd/data-dir/protobuf.ts';
import { startGrpcServer } from '../../../../support/grpc-snapshot-server.ts';

/** Encodes a `WatchResponse` with gRPC's prefix. Each event is a leased put of this many bytes. */
function response(revision: number, sizes: readonly number[], isFragment = false): Buffer {
  const events = sizes.map((size): Field => {
    const pair = message([1, Buffer.from('k')], [3, revision], [5, Buffer.alloc(size)], [6, size]);
    return [11, message([2, pair])];
  });
  const body = new MessageWriter()
    .fields([[1, message([3, revision])], [7, Number(isFragment)], ...events])
    .take();
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(body.length, 1);
  return Buffer.concat([prefix, body]);
}

test.each([16_384, 999_983, 50_000_000])(
  'every event is decoded once from chunks of %i bytes',
  async (chunkBytes) => {
    const sent = [[], Array<number>(50_000).fill(100), [5_000_000, 1, 3_000_000], [7]];
    const stream = Buffer.concat(sent.map((sizes, at) => response(at + 1, sizes, at === 2)));
    async function* chunks() {
      for (let at = 0; at < stream.length; at += chunkBytes) {
        yield stream.subarray(at, at + chunkBytes);
      }
    }
    const received: number[][] = sent.map(() => []);
    const complete: number[] = [];
    let mostEvents = 0;
    for await (const { revision, events, isPartial } of answersIn(chunks())) {
      for (const { event } of events) {
        if (event.kind === 'put') received[revision - 1]?.push(event.value.length);
      }
      if (!isPartial) complete.push(revision);
      mostEvents = Math.max(mostEvents, events.length);
    }
    expect(received).toEqual(sent);
    expect(complete).toEqual([1, 2, 4]);
    expect(mostEvents < 50_000).toBe(chunkBytes < stream.length);
  },
);

test('answers that arrive together announce their leases, and come before an error', async () => {
  const compactedAt9 = Buffer.of(0, 0, 0, 0, 2, 5 << 3, 9);
  async function* chunks() {
    yield Buffer.concat([response(1, [7]), response(2, [8, 0, 7]), compactedAt9]);
  }
  const answers = answersIn(chunks());
  expect((await answers.next()).value).toMatchObject({ revision: 1, leasesAhead: ['7', '8'] });
  expect((await answers.next()).value).toMatchObject({ revision: 2 });
  await expect(answers.next()).rejects.toMatchObject({ oldestRevision: 9 });
});

test('only a message that is too long for gRPC is requested in fragments', async () => {
  const requests: Buffer[] = [];
  const server = await startGrpcServer((call) => {
    call.once('data', (request: Buffer) => {
      const count = requests.push(request.subarray(5));
      const headers = { ':status': 200, 'content-type': 'application/grpc' };
      const tooLong = {
        'grpc-status': '8',
        'grpc-message': 'trying to send message larger than max',
      };
      if (count === 1) return call.respond({ ...headers, ...tooLong }, { endStream: true });
      call.respond(headers);
      call.write(response(3 + count, [1]));
    });
  });
  onTestFinished(() => server.close());
  const { signal } = new AbortController();
  for await (const { revision } of watchKeys(server.url, { from: 5, signal })) {
    if (revision === 6) break;
  }
  expect(requests).toEqual([
    encodeWatch(5, { inFragments: false }),
    encodeWatch(5, { inFragments: true }),
    encodeWatch(6, { inFragments: false }),
  ]);
});
