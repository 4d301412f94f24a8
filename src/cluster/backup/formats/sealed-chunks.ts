/**
 * The format of snapshots that are compressed and encrypted: Brotli blocks in the STREAM
 * construction, with AES-256-GCM. See docs/development/backup-format.md.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { brotliCompress, brotliDecompress, constants } from 'node:zlib';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { blockBytes, compressBlocks, mapAhead, maxOutputBytes, takeOutput } from './blocks.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { encryptionMagic } from './encryption.ts';
import type { SnapshotKey } from './snapshot-key.ts';

/** S34: earlier releases see encrypted data. They take the 3 for a negative length, and stop. */
export const sealedMagic: Uint8Array = Buffer.concat([encryptionMagic, Uint8Array.of(3)]);
const flagsAt = sealedMagic.length;
const keyIdAt = flagsAt + 1;
const saltAt = keyIdAt + 8;
const saltBytes = 32;
const digestsFlag = 1;
const prefixBytes = 4;
const tagBytes = 16;

const compress = promisify(brotliCompress);
const decompress = promisify(brotliDecompress);
/** Quality 1 is smaller than gzip at twice its speed, and skips quickly over random bytes. */
const packing = {
  params: { [constants.BROTLI_PARAM_QUALITY]: 1, [constants.BROTLI_PARAM_LGWIN]: 20 },
  flush: constants.BROTLI_OPERATION_FINISH,
};
const unpacking = { chunkSize: maxOutputBytes, maxOutputLength: blockBytes };

/** Compresses and encrypts. `hasDigests` says that the snapshot's record has digests (S35). */
export async function* seal(
  chunks: AsyncIterable<Uint8Array>,
  key: SnapshotKey,
  { hasDigests = false }: { readonly hasDigests?: boolean } = {},
): AsyncGenerator<Uint8Array> {
  const flags = Uint8Array.of(hasDigests ? digestsFlag : 0);
  const keyId = Buffer.from(key.id, 'hex');
  const header = Buffer.concat([sealedMagic, flags, keyId, randomBytes(saltBytes)]);
  const streamKey = streamKeyOf(key, header);
  yield header;
  const blocks = compressBlocks(chunks, ({ bytes }, chunkSize) =>
    compress(bytes, { ...packing, chunkSize }),
  );
  for await (const { bytes: packed, index, isLast } of blocks) {
    const lastFlag = Number(isLast);
    const prefix = Buffer.alloc(prefixBytes, lastFlag);
    prefix.writeUIntBE(packed.length, 1, 3);
    const cipher = createCipheriv('aes-256-gcm', streamKey, nonceOf(index, lastFlag));
    const ciphertext = cipher.update(packed);
    yield Buffer.concat([prefix, ciphertext, cipher.final(), cipher.getAuthTag()]);
  }
}

/**
 * Yields the content. Each block is authenticated before it is decompressed, but the content is
 * complete only when the generator has finished. Throws `E2D_SNAPSHOT_CORRUPT`.
 */
export async function* unseal(
  reader: ChunkReader,
  pickKey: (header: { readonly keyId: string; readonly hasDigests: boolean }) => SnapshotKey,
): AsyncGenerator<Uint8Array> {
  try {
    const header = Buffer.from(await reader.exactly(saltAt + saltBytes, 'its header'));
    const keyId = header.toString('hex', keyIdAt, saltAt);
    const key = pickKey({ keyId, hasDigests: header[flagsAt] === digestsFlag });
    const chunks = decryptedChunks(reader, streamKeyOf(key, header));
    for await (const block of mapAhead(chunks, unpack)) yield takeOutput(block);
  } finally {
    await reader.close();
  }
}

function unpack(packed: Buffer): Promise<Buffer> {
  return decompress(packed, unpacking).catch((error: unknown) => {
    throw corruptError('one of its chunks cannot be decompressed', error);
  });
}

async function* decryptedChunks(reader: ChunkReader, key: Buffer): AsyncGenerator<Buffer> {
  for (let index = 0, lastFlag = 0; lastFlag === 0; index += 1) {
    const name = `chunk ${index + 1} of its encrypted data`;
    const prefix = Buffer.from(await reader.exactly(prefixBytes, name));
    const length = prefix.readUIntBE(1, 3);
    if (length > maxOutputBytes) throw corruptError(`${name} has an invalid length`);
    lastFlag = prefix.readUInt8();
    const cipher = createDecipheriv('aes-256-gcm', key, nonceOf(index, lastFlag));
    const parts: Buffer[] = [];
    for await (const part of reader.upTo(length)) parts.push(cipher.update(part));
    cipher.setAuthTag(await reader.exactly(tagBytes, name));
    try {
      cipher.final();
    } catch (error) {
      throw corruptError(`the authentication code of ${name} is wrong`, error);
    }
    yield Buffer.concat(parts.splice(0));
  }
  await reader.finish('refuse', 'its encrypted data');
}

/** Each snapshot has its own key, so no nonce is used twice. This also authenticates the header. */
function streamKeyOf(key: SnapshotKey, header: Buffer): Buffer {
  const [info, salt] = [header.subarray(0, saltAt), header.subarray(saltAt)];
  return Buffer.from(hkdfSync('sha256', key.bytes, salt, info, 32));
}

/** S34: the index reveals reordered chunks, and the flag reveals a missing end. */
function nonceOf(index: number, lastFlag: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUInt32BE(index, 7);
  nonce.writeUInt8(lastFlag, 11);
  return nonce;
}
