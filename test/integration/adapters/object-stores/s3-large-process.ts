/** A test runs this in a separate process, so that it measures only the store's memory. */
import { openS3Store } from '../../../../src/adapters/object-stores/s3/store.ts';
import { bounds, KEY, location, MIB, mebibytes, noSettings } from './s3-fixture.ts';

const [endpoint = '', sizeText = ''] = process.argv.slice(2);
const size = Number(sizeText);
const settings = { ...noSettings, endpoint, accessKey: KEY, region: 'us-east-1' };
const { objects } = await openS3Store(location, settings);

let uncollectedBytes = 0;

/** V8 lets about 64 MB of dead buffers build up, which would hide what the store itself holds. */
function collectAfter(bytes: number): void {
  uncollectedBytes += bytes;
  if (uncollectedBytes < 8 * MIB) return;
  uncollectedBytes = 0;
  globalThis.gc?.();
}

function extraMib(): number {
  return Math.round((process.resourceUsage().maxRSS - before) / 1024);
}

async function measureMibPerSecond(work: () => Promise<number>): Promise<number> {
  const from = performance.now();
  const pieces = await work();
  return Math.round((pieces * 1000) / (performance.now() - from));
}

async function download(key: string): Promise<number> {
  let bytes = 0;
  for await (const piece of await objects.read(key, bounds())) {
    bytes += piece.length;
    collectAfter(piece.length);
  }
  return bytes / 1024 / 1024;
}

async function upload(key: string, pieces: number): Promise<number> {
  await objects.create(key, inSmallPieces(mebibytes(pieces)), bounds());
  return pieces;
}

/** Splits the body into small chunks, as etcd's snapshots and gzip deliver it. */
async function* inSmallPieces(body: AsyncIterable<Buffer>) {
  for await (const piece of body) {
    collectAfter(piece.length);
    for (let at = 0; at < piece.length; at += 65_536) yield piece.subarray(at, at + 65_536);
  }
}

await upload('warm', 1);
await download('warm');
const before = process.resourceUsage().maxRSS;
const upPerSecond = await measureMibPerSecond(() => upload('large', size));
const extraUpMib = extraMib();
const downPerSecond = await measureMibPerSecond(() => download('large'));
process.stdout.write(
  JSON.stringify({ size, extraUpMib, extraMib: extraMib(), upPerSecond, downPerSecond }),
);
objects.close();
