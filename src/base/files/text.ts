import { closeSync, constants, openSync, readSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';

/** The default size limit. No configuration, list or PEM file is larger. */
const maxTextBytes = 1024 * 1024;

/**
 * The input is too large, or is not text. The message is a clause for the caller's own error, as in
 * `Cannot read ${path}: ${message}.` It never quotes the input, which may be a secret.
 */
export class UnreadableText extends Error {}

export class TooLarge extends UnreadableText {}

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32';

/**
 * Decodes UTF-8 or UTF-16, with or without a byte order mark (BOM), and ends every line with LF.
 * Invalid UTF-8 becomes U+FFFD, so that a comment in a legacy encoding does no harm. Never use it
 * on a binary key.
 * @throws UnreadableText
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  if (encoding === 'utf-32') throw new UnreadableText('it is encoded as UTF-32. Save it as UTF-8');
  if (encoding !== 'utf-8' && bytes.length % 2 === 1) {
    throw new UnreadableText('it is incomplete UTF-16, or mixes encodings. Save it as UTF-8');
  }
  const copy = Buffer.from(bytes);
  if (encoding === 'utf-16be') copy.swap16();
  const text = copy
    .toString(encoding === 'utf-8' ? 'utf8' : 'utf16le')
    .replace(/\r\n?/g, '\n')
    // Joining files with `cat` leaves a BOM at the start of each part.
    .replace(/^\uFEFF+/gm, '');
  if (text.includes('\0')) {
    throw new UnreadableText('it is binary, or mixes encodings. Save it as UTF-8 text');
  }
  return text;
}

/** Without a BOM, zero bytes reveal the encoding, because every input starts with ASCII. */
function encodingOf(bytes: Uint8Array): Encoding {
  const head = Buffer.from(bytes.subarray(0, 4)).toString('hex');
  if (/^(fffe0000|0000feff|(?!00)..000000|000000(?!00)..)$/.test(head)) return 'utf-32';
  if (/^(fffe|(?!00)[0-7].00)/.test(head)) return 'utf-16le';
  if (/^(feff|00(?!00)[0-7])/.test(head)) return 'utf-16be';
  return 'utf-8';
}

/** Reads and decodes a file or pipe. Rejects with `UnreadableText` or the system's error. */
export async function readText(path: string, maxBytes = maxTextBytes): Promise<string> {
  return decodeText(await readBytes(path, maxBytes));
}

/** Like `readText`, but never waits for a pipe. */
export function readTextSync(path: string, maxBytes = maxTextBytes): string {
  return decodeText(readBytesSync(path, maxBytes));
}

/**
 * Reads a file without decoding it. It does not check the size first, because a device has no size
 * and may never end. A file that is passed open stays open.
 */
export async function readBytes(
  source: string | FileHandle,
  maxBytes = maxTextBytes,
): Promise<Buffer> {
  const file = typeof source === 'string' ? await open(source, 'r') : source;
  try {
    const chunks: Buffer[] = [];
    for (let length = 0; length <= maxBytes;) {
      const { buffer, bytesRead } = await file.read();
      if (bytesRead === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(buffer.buffer, buffer.byteOffset, bytesRead));
      length += bytesRead;
    }
    throw tooLarge(maxBytes);
  } finally {
    if (file !== source) await file.close();
  }
}

/** Like `readBytes`, but never waits for a pipe. */
export function readBytesSync(path: string, maxBytes = maxTextBytes): Buffer {
  const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const bytes = Buffer.alloc(maxBytes + 1);
    for (let length = 0; length <= maxBytes;) {
      const read = readSync(file, bytes, length, bytes.length - length, null);
      if (read === 0) return bytes.subarray(0, length);
      length += read;
    }
    throw tooLarge(maxBytes);
  } finally {
    closeSync(file);
  }
}

/** Reads and decodes a stream, such as standard input, to its end. */
export async function readTextStream(
  stream: AsyncIterable<Uint8Array>,
  maxBytes = maxTextBytes,
): Promise<string> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of stream) {
    length += chunk.length;
    if (length > maxBytes) throw tooLarge(maxBytes);
    chunks.push(chunk);
  }
  return decodeText(Buffer.concat(chunks));
}

function tooLarge(maxBytes: number): UnreadableText {
  return new TooLarge(`it is larger than ${maxBytes} bytes`);
}
