import { randomBytes } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { chunksOf } from '../../../../../../src/cluster/backup/change-log/segments/fetch-segments.ts';
import { unpack } from '../../../../../../src/cluster/backup/change-log/segments/merged-format.ts';
import { encrypt } from '../../../../../../src/cluster/backup/formats/encryption.ts';
import { gzipStored } from '../../../../../../src/cluster/backup/formats/gzip.ts';
import { SnapshotKey } from '../../../../../../src/cluster/backup/formats/snapshot-key.ts';

const key = new SnapshotKey(randomBytes(32));

async function joined(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Buffer[] = [];
  for await (const chunk of chunks) parts.push(Buffer.from(chunk));
  return Buffer.concat(parts);
}

function encrypted(content: Buffer): Promise<Buffer> {
  const packed = gzipSync(content);
  return joined(encrypt(chunksOf([packed]), { key, plainBytes: packed.length }));
}

const wrapped = (bytes: Buffer) => joined(gzipStored(chunksOf([bytes])));

function* damagedCopiesOf(bytes: Buffer, from = 0) {
  for (let at = from; at < bytes.length; at += 1) {
    yield bytes.subarray(0, at);
    yield Buffer.from(bytes.map((byte, index) => (index === at ? byte ^ 1 : byte)));
  }
  yield Buffer.concat([bytes, Buffer.of(1)]).subarray(1);
}

test.each([0, 100, 65_400, 200_000])('unpacks %i encrypted bytes', async (size) => {
  const content = randomBytes(size);
  const inner = await encrypted(content);
  expect(unpack(await wrapped(inner), key).equals(content)).toBe(true);
  expect(unpack(gzipSync(inner), key).equals(content)).toBe(true);
});

test('rejects damage to the encrypted data or to the gzip stream around it', async () => {
  const inner = await encrypted(randomBytes(100));
  const gzipHeaderBytes = 10;
  const damaged = [
    ...(await Promise.all([...damagedCopiesOf(inner)].map(wrapped))),
    ...damagedCopiesOf(await wrapped(inner), gzipHeaderBytes),
  ];
  const corrupt = expect.objectContaining({ code: 'E2D_SNAPSHOT_CORRUPT' });
  for (const bytes of damaged) expect(() => unpack(bytes, key)).toThrow(corrupt);
  expect(() => unpack(gzipSync(inner), new SnapshotKey(randomBytes(32)))).toThrow(corrupt);
});
