import { crc32 } from 'node:zlib';
import { shellQuote } from '../../../../machines/shell-quote.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { sanitize } from '../../../base/errors/sanitize.ts';
import { boltHeaderBytes, hasBoltHeader } from './bolt.ts';
import { ChunkReader } from './chunk-reader.ts';
import { inflate } from './inflate.ts';

interface Format {
  readonly name: string;
  /** The first bytes, as Latin-1 text. */
  readonly magic: string;
  readonly offset?: number;
  /** The command that unpacks a file, given its quoted path. */
  readonly command: (file: string) => string;
  /** Absent if e2d cannot read the format. */
  readonly entries?: (reader: ChunkReader) => AsyncGenerator<Entry | null>;
}

/** A file in an archive. Its content must be read to the end before the next one. */
interface Entry {
  readonly name: string;
  readonly content: AsyncIterable<Uint8Array>;
}

const blockBytes = 512;
const zipEntryMagic = 'PK\x03\x04';
const toSnapshot = (tool: string) => (file: string) => `${tool} ${file} > snapshot.db`;

const formats: readonly Format[] = [
  {
    name: 'a tar archive',
    magic: 'ustar',
    offset: 257,
    command: (file) => `tar -xf ${file}`,
    entries: tarEntries,
  },
  {
    name: 'a zip archive',
    magic: zipEntryMagic,
    command: (file) => `unzip ${file}`,
    entries: zipEntries,
  },
  { name: 'a 7z archive', magic: '7z\xbc\xaf\x27\x1c', command: (file) => `7z x ${file}` },
  { name: 'compressed with xz', magic: '\xfd7zXZ\0', command: toSnapshot('xz -dc') },
  { name: 'compressed with zstd', magic: '\x28\xb5\x2f\xfd', command: toSnapshot('zstd -dc') },
  { name: 'compressed with bzip2', magic: 'BZh', command: toSnapshot('bzip2 -dc') },
  { name: 'compressed with lz4', magic: '\x04\x22\x4d\x18', command: toSnapshot('lz4 -dc') },
  { name: 'compressed with gzip twice', magic: '\x1f\x8b\x08', command: toSnapshot('gzip -dc <') },
  {
    name: 'encrypted with age',
    magic: 'age-encryption.org/',
    command: toSnapshot('age -d -i KEY'),
  },
  { name: 'encrypted with PGP', magic: '-----BEGIN PGP MESSAGE', command: toSnapshot('gpg -d') },
  {
    name: 'encrypted with OpenSSL',
    magic: 'Salted__',
    command: toSnapshot('openssl enc -d -CIPHER -in'),
  },
];

/**
 * Yields the only etcd database in a tar or zip archive, or else the content as it is. Throws
 * `E2D_SNAPSHOT_FORMAT` with the command that unpacks `path`, if an operator has to do that.
 */
export async function* withoutArchive(
  chunks: AsyncIterable<Uint8Array>,
  path = 'FILE',
): AsyncGenerator<Uint8Array> {
  const reader = new ChunkReader(chunks);
  try {
    const start = Buffer.from(await reader.peek(blockBytes));
    const text = start.toString('latin1');
    const format = formats.find(({ magic, offset }) => text.startsWith(magic, offset));
    if (format === undefined || hasBoltHeader(start)) return yield* reader.rest();
    const problem = yield* databaseIn(format.entries?.(reader) ?? [null]);
    if (problem !== null) {
      const command = format.command(shellQuote(path));
      throw new E2dError(`The snapshot file is ${format.name}, ${problem}.`, {
        code: 'E2D_SNAPSHOT_FORMAT',
        remedy: `Unpack it, and pass the resulting snapshot file or data directory instead: ${command}`,
      });
    }
    // The checksum of an outer layer comes last.
    await reader.finish('ignore', 'the archive');
  } finally {
    await reader.close();
  }
}

/** Yields the database, and returns why it cannot be used, or null. A null entry is unreadable. */
async function* databaseIn(
  entries: AsyncIterable<Entry | null> | readonly null[],
): AsyncGenerator<Uint8Array, string | null> {
  let found: string | null = null;
  for await (const entry of entries) {
    if (entry === null) return 'which e2d cannot read';
    // The latest writes of a member are only in its WAL.
    if (/(^|\/)wal\/[^/]+\.wal$/.test(entry.name)) return 'and holds a data directory';
    const content = new ChunkReader(entry.content);
    if (!hasBoltHeader(await content.peek(boltHeaderBytes))) {
      await content.finish('ignore', entry.name);
      continue;
    }
    if (found !== null) return sanitize(`and holds several databases (${found}, ${entry.name})`);
    found = entry.name;
    yield* content.rest();
  }
  return found === null ? 'and holds no uncompressed etcd snapshot' : null;
}

async function* tarEntries(reader: ChunkReader): AsyncGenerator<Entry | null> {
  let longName: string | undefined;
  for (;;) {
    // Some writers omit the empty blocks at the end.
    if ((await reader.peek(1)).length === 0) return;
    const header = Buffer.from(await reader.exactly(blockBytes, 'its tar archive'));
    if (header.every((byte) => byte === 0)) return;
    const field = (from: number, to: number) => untilNul(header.toString('utf8', from, to));
    const type = field(156, 157);
    const size = Number.parseInt(field(124, 136), 8);
    // Sparse files, and files of 8 GiB or more, need extensions of the format.
    if (!(size >= 0) || type === 'S') return yield null;
    if (type === 'L' || type === 'x') {
      const text = size > 65_536 ? null : Buffer.from(await reader.take(size)).toString();
      if (text === null || /^\d+ (size=|GNU\.sparse\.)/m.test(text)) return yield null;
      longName = type === 'L' ? untilNul(text) : /^\d+ path=(.*)$/m.exec(text)?.[1];
    } else {
      const prefix = field(257, 263) === 'ustar' ? field(345, 500) : '';
      const name = longName ?? [prefix, field(0, 100)].filter(Boolean).join('/');
      longName = undefined;
      yield { name, content: reader.upTo(size) };
    }
    await reader.take((blockBytes - (size % blockBytes)) % blockBytes);
  }
}

const untilNul = (text: string): string => text.split('\0', 1)[0] ?? '';

const zipFlags = { encrypted: 1, sizesFollow: 8 };
const zipMethods = { stored: 0, deflated: 8 };

async function* zipEntries(reader: ChunkReader): AsyncGenerator<Entry | null> {
  const read = async (count: number) => Buffer.from(await reader.exactly(count, 'its zip archive'));
  for (;;) {
    const magic = (await read(4)).toString('latin1');
    // The central directory follows the last file.
    if (magic === 'PK\x01\x02') return;
    if (magic !== zipEntryMagic) return yield null;
    const header = await read(26);
    const [flags, method] = [header.readUInt16LE(2), header.readUInt16LE(4)];
    const size = header.readUInt32LE(14);
    const name = (await read(header.readUInt16LE(22))).toString();
    await read(header.readUInt16LE(24));
    const sizesFollow = (flags & zipFlags.sizesFollow) !== 0;
    const isStored = method === zipMethods.stored && !sizesFollow && size !== 0xffffffff;
    if (flags & zipFlags.encrypted || (!isStored && method !== zipMethods.deflated))
      return yield null;
    let checksum = 0;
    async function* content() {
      for await (const chunk of isStored ? reader.upTo(size) : inflate(reader)) {
        checksum = crc32(chunk, checksum);
        yield chunk;
      }
    }
    yield { name, content: content() };
    let expected = header.readUInt32LE(10);
    if (sizesFollow) {
      const first = await read(4);
      expected = (first.toString('latin1') === 'PK\x07\x08' ? await read(4) : first).readUInt32LE();
      // The two sizes have four bytes each, or eight in a ZIP64 archive.
      await read(8);
      const next = Buffer.from(await reader.peek(4)).toString('latin1');
      if (next !== zipEntryMagic && next !== 'PK\x01\x02') await read(8);
    }
    if (checksum !== expected) throw corruptError('its zip checksum is wrong');
  }
}
