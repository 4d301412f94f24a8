import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  randomBytes,
  timingSafeEqual,
} from 'node:crypto';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { ChunkReader, type TrailingBytes } from './chunk-reader.ts';
import type { SnapshotKey } from './snapshot-key.ts';

export const encryptionMagic: Uint8Array = Buffer.from('ENCRYPTED:');
const ivBytes = 16;
const tagBytes = 32;
const maxVarintBytes = 10;
/** The maximum combined size of the header, length, IV and tag. */
export const maxOverheadBytes: number =
  encryptionMagic.length + maxVarintBytes + ivBytes + tagBytes;
const previewBytes = 64;

const digestsMark = Buffer.from('e2dD');

/**
 * S35: returns an IV which says that a snapshot's record has digests, so that their removal shows.
 * A changed IV fails the authentication, and earlier releases accept any IV.
 */
export function markedIv(): Uint8Array {
  return Buffer.concat([randomBytes(ivBytes - digestsMark.length), digestsMark]);
}

export interface EncryptOptions {
  readonly key: SnapshotKey;
  /** The number of bytes in `chunks`, which is written before them. */
  readonly plainBytes: number;
  /** 16 bytes that must never be reused with the same key. Random by default. */
  readonly iv?: Uint8Array;
}

/**
 * Encrypts `chunks` in the original e2d's format: `ENCRYPTED:`, the plaintext length as a zig-zag
 * varint, the IV, the AES-256-CTR ciphertext, and an HMAC-SHA-512/256 of the plaintext with the
 * same key. Throws `E2D_SNAPSHOT_CORRUPT` if the plaintext is not `plainBytes` long.
 */
export async function* encrypt(
  chunks: AsyncIterable<Uint8Array>,
  { key, plainBytes, iv = randomBytes(ivBytes) }: EncryptOptions,
): AsyncGenerator<Uint8Array> {
  const cipher = createCipheriv('aes-256-ctr', key.bytes, iv);
  const mac = createHmac('sha512-256', key.bytes);
  yield Buffer.concat([headerFor(plainBytes), iv]);
  let doneBytes = 0;
  for await (const chunk of chunks) {
    doneBytes += chunk.length;
    if (doneBytes > plainBytes)
      throw corruptError(`it is longer than the expected ${plainBytes} bytes`);
    mac.update(chunk);
    yield cipher.update(chunk);
  }
  if (doneBytes < plainBytes)
    throw corruptError(`it ended after ${doneBytes} of ${plainBytes} bytes`);
  yield mac.digest();
}

export interface DecryptOptions {
  /**
   * Chooses the key, or throws. `preview` decrypts the first bytes with a candidate key. These
   * bytes are not authenticated, so use them only to choose the key.
   */
  pickKey(plainBytes: number, preview: (key: SnapshotKey) => Uint8Array): SnapshotKey;
  /** Called if the IV came from `markedIv`. */
  readonly onMark?: () => void;
  readonly maxPlainBytes: number;
  readonly trailing?: TrailingBytes;
}

/**
 * Yields the plaintext. It MUST NOT be trusted until this generator has finished, because the
 * authentication code comes last. Throws `E2D_SNAPSHOT_CORRUPT` if the code does not match.
 */
export async function* decrypt(
  chunks: AsyncIterable<Uint8Array>,
  { pickKey, onMark, maxPlainBytes, trailing = 'refuse' }: DecryptOptions,
): AsyncGenerator<Uint8Array> {
  const reader = new ChunkReader(chunks);
  try {
    const plainBytes = await readHeader(reader, maxPlainBytes);
    const iv = await reader.exactly(ivBytes, 'its initialization vector');
    if (digestsMark.equals(iv.subarray(-digestsMark.length))) onMark?.();
    const start = await reader.peek(Math.min(previewBytes, plainBytes));
    const key = pickKey(plainBytes, ({ bytes }) =>
      createDecipheriv('aes-256-ctr', bytes, iv).update(start),
    );
    const cipher = createDecipheriv('aes-256-ctr', key.bytes, iv);
    const mac = createHmac('sha512-256', key.bytes);
    let remainingBytes = plainBytes;
    for await (const chunk of reader.upTo(plainBytes)) {
      const plain = cipher.update(chunk);
      mac.update(plain);
      remainingBytes -= plain.length;
      yield plain;
    }
    if (remainingBytes > 0)
      throw corruptError(`the last ${remainingBytes} bytes of its encrypted data are missing`);
    checkTag(await reader.exactly(tagBytes, 'its authentication code'), mac);
    await reader.finish(trailing, 'its encrypted data');
  } finally {
    await reader.close();
  }
}

/** Like `decrypt`, and much faster for small data that is already in memory. */
export function decryptWhole(encrypted: Uint8Array, key: SnapshotKey): Buffer {
  const ivAt = 1 + encrypted.findIndex((byte, at) => at >= encryptionMagic.length && byte < 0x80);
  const [start, end] = [ivAt + ivBytes, encrypted.length - tagBytes];
  if (end < start || !headerFor(end - start).equals(encrypted.subarray(0, ivAt))) {
    throw corruptError('its encrypted data has no header, or the wrong length');
  }
  const cipher = createDecipheriv('aes-256-ctr', key.bytes, encrypted.subarray(ivAt, start));
  const plain = cipher.update(encrypted.subarray(start, end));
  checkTag(encrypted.subarray(end), createHmac('sha512-256', key.bytes).update(plain));
  return plain;
}

function checkTag(tag: Uint8Array, mac: { digest(): Buffer }): void {
  if (!timingSafeEqual(tag, mac.digest())) throw corruptError('its authentication code is wrong');
}

function headerFor(plainBytes: number): Buffer {
  return Buffer.concat([encryptionMagic, encodeVarint(plainBytes)]);
}

async function readHeader(reader: ChunkReader, maxPlainBytes: number): Promise<number> {
  const magic = await reader.exactly(encryptionMagic.length, 'its header');
  if (!encryptionMagic.every((byte, at) => magic[at] === byte)) {
    throw corruptError('its encrypted data lacks the header "ENCRYPTED:"');
  }
  const plainBytes = await readVarint(reader);
  if (plainBytes < 0n) throw corruptError('its length field is negative');
  if (plainBytes > maxPlainBytes) {
    throw corruptError(`its length of ${plainBytes} bytes exceeds the limit of ${maxPlainBytes}`);
  }
  return Number(plainBytes);
}

/** Go's signed varint: zig-zag, then 7 bits a byte, the lowest first. */
function encodeVarint(value: number): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt(value) << 1n;
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  bytes.push(Number(rest));
  return Uint8Array.from(bytes);
}

async function readVarint(reader: ChunkReader): Promise<bigint> {
  let bits = 0n;
  for (let at = 0; at < maxVarintBytes; at += 1) {
    const [byte = 0] = await reader.exactly(1, 'its length field');
    bits |= BigInt(byte & 0x7f) << BigInt(7 * at);
    if (byte < 0x80) return (bits >> 1n) ^ -(bits & 1n);
  }
  throw corruptError('its length field is invalid');
}
