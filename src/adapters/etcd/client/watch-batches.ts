import type { ClientHttp2Stream } from 'node:http2';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';

/** Revisions, and other calls on the socket, are this late at most. `CommitTimes` allows 1 s. */
const batchMs = 25;
/** A watch is busy after this many chunks in `busyMs`, until it is silent for that long. */
const busyChunks = 10;
const busyMs = 100;
/** A faster connection carries a backlog or a snapshot, which must not wait. */
const maxBytesPerMs = 4 * 1024;

interface SocketHandle {
  readStop?(): void;
  readStart?(): void;
}

/**
 * Yields the chunks of a watch. etcd sends each revision separately, and waking up for it costs
 * more than storing it. So the bytes of a busy watch collect in the kernel between two reads.
 */
export async function* inBatches(stream: ClientHttp2Stream): AsyncGenerator<Buffer> {
  let since = { atMs: performance.now(), bytesRead: 0 };
  let chunksLeft = busyChunks;
  let buffered: Buffer[] = [];
  for await (const chunk of stream) {
    // Node.js 26 yields the buffered chunks one by one, and earlier versions join them.
    buffered.push(chunk);
    if (stream.readableLength > 0) continue;
    const batch = buffered.length === 1 ? chunk : Buffer.concat(buffered);
    buffered = [];
    yield batch;
    if (stream.readableLength > 0) continue;
    chunksLeft -= 1;
    const socket = chunksLeft === 0 ? stream.session?.socket : undefined;
    if (socket === undefined) continue;
    const now = { atMs: performance.now(), bytesRead: socket.bytesRead };
    const [elapsedMs, bytes] = [now.atMs - since.atMs, now.bytesRead - since.bytesRead];
    const isBatched = elapsedMs < busyMs && bytes < maxBytesPerMs * elapsedMs;
    [since, chunksLeft] = [now, isBatched ? 1 : busyChunks];
    if (isBatched) await collect(socket);
  }
}

/**
 * Node.js has no public way to stop reading an HTTP/2 socket: a paused stream is still filled
 * message by message. Without the private handle, batches only save less.
 */
async function collect(socket: object): Promise<void> {
  const { _handle: handle }: { _handle?: SocketHandle | null } = socket;
  handle?.readStop?.();
  await pause(batchMs);
  handle?.readStart?.();
  // All the bytes arrive in this turn.
  await nextTurn();
}
