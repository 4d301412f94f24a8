import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import type { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';
import {
  type UnpackOptions,
  unpackSnapshot,
} from '../../../../../src/cluster/backup/formats/unpack-snapshot.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import {
  chunksOf,
  databaseOf,
  goFile,
  goKey,
  goPairs,
  keyOf,
  packed,
  sha256,
  withTrailer,
} from './samples.ts';

type Options = Partial<UnpackOptions>;

const neverAborted = new AbortController().signal;
const database = databaseOf(3);
const content = withTrailer(database);

/** Unpacks into a new directory, and checks that a failure leaves it empty. */
async function unpack(stored: Uint8Array, options: Options = {}, sizes = [4096]) {
  const directory = temporaryDirectory();
  const to = join(directory, 'db');
  const defaults = { to, keys: [], signal: neverAborted };
  try {
    const result = await unpackSnapshot(chunksOf(stored, sizes), { ...defaults, ...options });
    expect(await readdir(directory)).toEqual(['db']);
    return { result, bytes: await readFile(to), mode: (await stat(to)).mode & 0o777 };
  } catch (error) {
    expect(await readdir(directory)).toEqual([]);
    throw error;
  }
}

async function expectRefused(stored: Uint8Array, code: string, options: Options = {}, what = '') {
  const unpacking = unpack(stored, options);
  await expect(unpacking, what).rejects.toMatchObject({ code, remedy: expect.any(String) });
}

function flipped(bytes: Uint8Array, at: number): Buffer {
  const changed = Buffer.from(bytes);
  changed.writeUInt8(changed.readUInt8(at) ^ 0x04, at);
  return changed;
}

describe('a snapshot from the Go e2d', () => {
  test.each([
    ['plain', 'none', false],
    ['gzip', 'gzip', false],
    ['encrypted', 'none', true],
  ] as const)('that is %s unpacks to its database', async (name, compression, encrypted) => {
    const key = await goKey();
    const stored = await goFile(name);
    const { result, bytes, mode } = await unpack(stored, { keys: [keyOf(1), key] }, [1000]);
    for (const [pairKey = '', value = ''] of await goPairs(name)) {
      expect(bytes.includes(pairKey) && bytes.includes(value)).toBe(true);
    }
    expect(bytes.length % 4096).toBe(0);
    expect(mode).toBe(0o600);
    expect(result).toEqual({
      storedBytes: stored.length,
      storedSha256: sha256(stored),
      contentBytes: bytes.length,
      contentSha256: sha256(bytes),
      encryptionKeyId: encrypted ? key.id : null,
      compression,
      hasTrailer: false,
    });
  });

  test('that is plain is read byte for byte', async () => {
    const stored = await goFile('plain');
    expect((await unpack(stored)).bytes).toEqual(stored);
  });

  test('that was written over a longer one is refused, unless trailing bytes are ignored', async () => {
    const keys = [await goKey()];
    for (const name of ['gzip', 'encrypted']) {
      const longer = Buffer.concat([await goFile(name), Buffer.from('the end of another')]);
      await expectRefused(longer, 'E2D_SNAPSHOT_CORRUPT', { keys });
      const { result } = await unpack(longer, { keys, trailing: 'ignore' });
      expect(result.storedBytes).toBe(longer.length);
    }
  });

  test.each(['plain', 'gzip', 'encrypted'])('that is %s is refused if truncated', async (name) => {
    const stored = await goFile(name);
    const keys = [await goKey()];
    const step = Math.ceil(stored.length / 60);
    const ends = Array.from({ length: 60 }, (_, index) => 1 + index * step);
    for (const end of [...ends, stored.length - 32, stored.length - 1]) {
      const cut = stored.subarray(0, Math.min(end, stored.length - 1));
      await expectRefused(cut, 'E2D_SNAPSHOT_CORRUPT', { keys }, `cut at ${end}`);
    }
    await expectRefused(Buffer.alloc(0), 'E2D_SNAPSHOT_EMPTY', { keys });
  });

  test('that is encrypted is refused if modified anywhere', async () => {
    const stored = await goFile('encrypted');
    const keys = [await goKey()];
    const readable = { keys, expectedKeyId: keys[0]?.id ?? null };
    const [header, length, iv, tag] = [3, 11, 20, stored.length - 5];
    for (const at of [header, length, iv, 29, 60, 20_000, stored.length - 33, tag]) {
      await expectRefused(flipped(stored, at), 'E2D_SNAPSHOT_CORRUPT', readable, `at ${at}`);
    }
    await expectRefused(flipped(stored, iv), 'E2D_SNAPSHOT_KEY', { keys });
  });

  test('that is gzip is refused if its header, data, checksum or length is modified', async () => {
    const stored = await goFile('gzip');
    for (const at of [0, 2, 10, 30, 500, stored.length - 8, stored.length - 1]) {
      await expectRefused(flipped(stored, at), 'E2D_SNAPSHOT_CORRUPT', {}, `at ${at}`);
    }
  });

  test('that is encrypted is refused with no key or the wrong key', async () => {
    const stored = await goFile('encrypted');
    await expectRefused(stored, 'E2D_SNAPSHOT_KEY');
    await expectRefused(stored, 'E2D_SNAPSHOT_KEY', { keys: [keyOf(1), keyOf(2)] });
    await expect(unpack(stored, { keys: [keyOf(1)] })).rejects.toThrow(keyOf(1).id);
  });
});

describe('unpacking', () => {
  const stored = async (key: SnapshotKey | null = null) =>
    (await packed(content, { compression: 'none', key })).stored;

  test('verifies the expected sizes and hashes', async () => {
    const { stored: bytes, summary } = await packed(content, { compression: 'gzip', key: null });
    const expected = { ...summary };
    expect((await unpack(bytes, { expected })).result).toMatchObject({ ...summary });
    for (const wrong of [
      { storedBytes: 1 },
      { contentBytes: 1 },
      { storedSha256: sha256(content) },
      { contentSha256: sha256(bytes) },
    ]) {
      const other = { ...expected, ...wrong };
      await expectRefused(
        bytes,
        'E2D_SNAPSHOT_CORRUPT',
        { expected: other },
        JSON.stringify(wrong),
      );
    }
  });

  test('for scratch use skips the stored hash only if the content hash is known', async () => {
    const scratch = { isScratch: true } as const;
    const { stored: bytes, summary } = await packed(content, { compression: 'none', key: null });
    const expected = { ...summary };
    const known = await unpack(bytes, { ...scratch, expected });
    expect(known.bytes).toEqual(content);
    expect(known.mode).toBe(0o600);
    expect(known.result).toMatchObject({ ...summary, storedSha256: null });
    expect((await unpack(bytes, scratch)).result).toMatchObject({ ...summary });
    for (const wrong of [
      { storedBytes: 1 },
      { contentBytes: 1 },
      { contentSha256: sha256(database) },
    ]) {
      const options = { ...scratch, expected: { ...expected, ...wrong } };
      await expectRefused(bytes, 'E2D_SNAPSHOT_CORRUPT', options, JSON.stringify(wrong));
    }
    const steps = Array.from({ length: 40 }, (_, index) => Math.floor((index * bytes.length) / 40));
    for (const at of [...steps.slice(1), bytes.length - 1]) {
      const options = { ...scratch, expected };
      await expectRefused(flipped(bytes, at), 'E2D_SNAPSHOT_CORRUPT', options, `at ${at}`);
    }
  });

  test('skips the gzip checksum only for scratch use with a known SHA-256', async () => {
    const { stored, summary: expected } = await packed(content, { compression: 'none', key: null });
    const bytes = flipped(stored, stored.length - 8);
    expect((await unpack(bytes, { isScratch: true, expected })).bytes).toEqual(content);
    await expectRefused(bytes, 'E2D_SNAPSHOT_CORRUPT', { isScratch: true }, 'where none is known');
    await expectRefused(bytes, 'E2D_SNAPSHOT_CORRUPT', { expected }, 'where it is not for scratch');
  });

  test('refuses a database that does not match etcd’s hash trailer', async () => {
    for (const at of [10_000, content.length - 1]) {
      const zipped = gzipSync(flipped(content, at));
      await expect(unpack(zipped)).rejects.toThrow('does not match the SHA-256');
    }
  });

  test('refuses content that is not a database, is incomplete, or is empty', async () => {
    const key = keyOf(1);
    await expectRefused(gzipSync(Buffer.alloc(8192, 'text')), 'E2D_SNAPSHOT_CORRUPT');
    await expectRefused(gzipSync(withTrailer(Buffer.alloc(8192))), 'E2D_SNAPSHOT_CORRUPT');
    await expectRefused(gzipSync(database.subarray(0, 8192)), 'E2D_SNAPSHOT_CORRUPT');
    await expectRefused(gzipSync(database.subarray(0, 20)), 'E2D_SNAPSHOT_CORRUPT');
    await expectRefused(gzipSync(Buffer.alloc(0)), 'E2D_SNAPSHOT_EMPTY');
    const emptyEncrypted = Buffer.concat([Buffer.from('ENCRYPTED:\0'), Buffer.alloc(48)]);
    await expectRefused(emptyEncrypted, 'E2D_SNAPSHOT_EMPTY', { keys: [key] });
  });

  test('uses the other meta page when the last one written is torn', async () => {
    const torn = flipped(database, 70);
    expect((await unpack(torn)).bytes).toEqual(torn);
    await expect(unpack(flipped(torn, 4096 + 70))).rejects.toThrow('no valid meta page');
  });

  test('aborts a stream that would fill the disk', async () => {
    const bomb = gzipSync(Buffer.concat([database, Buffer.alloc(20_000_000)]));
    const maxContentBytes = 100_000;
    await expect(unpack(bomb, { maxContentBytes })).rejects.toThrow(
      'exceeds the limit of 100000 bytes',
    );
    const huge = databaseOf(100);
    const { stored: sealed } = await packed(huge, { compression: 'none', key: keyOf(1) });
    const limited = { maxContentBytes, keys: [keyOf(1)] };
    await expect(unpack(sealed, limited)).rejects.toThrow('bytes exceeds the limit of 100000');
    await expect(unpack(huge, limited)).rejects.toThrow('exceeds the limit of 100000 bytes');
  });

  test('replaces a file, but leaves it unchanged after a failure', async () => {
    const directory = temporaryDirectory();
    const to = join(directory, 'db');
    await writeFile(to, 'before');
    const unpackTo = (bytes: Uint8Array) =>
      unpackSnapshot(chunksOf(bytes), { to, keys: [], signal: neverAborted });
    const bytes = await stored();
    await expect(unpackTo(bytes.subarray(0, -1))).rejects.toThrow('damaged');
    expect(await readFile(to, 'utf8')).toBe('before');
    await unpackTo(bytes);
    expect(await readFile(to)).toEqual(content);
    expect(await readdir(directory)).toEqual(['db']);
  });

  test('reports a missing output directory', async () => {
    const to = join(temporaryDirectory(), 'missing', 'db');
    await expect(unpack(await stored(), { to })).rejects.toMatchObject({ code: 'E2D_OUTPUT_FILE' });
  });

  test('reports progress in stored bytes', async () => {
    const bytes = await stored();
    const seen: number[] = [];
    await unpack(bytes, { onProgress: (count) => seen.push(count) });
    expect(seen).toEqual(seen.toSorted((a, b) => a - b));
    expect(seen.at(-1)).toBeGreaterThan(bytes.length - 100);
  });

  test('propagates an error from its source, and leaves no files', async () => {
    const bytes = await stored(keyOf(1));
    async function* failing() {
      yield bytes.subarray(0, 6000);
      throw new Error('the store went away');
    }
    const directory = temporaryDirectory();
    const options = { to: join(directory, 'db'), keys: [keyOf(1)], signal: neverAborted };
    await expect(unpackSnapshot(failing(), options)).rejects.toThrow('the store went away');
    expect(await readdir(directory)).toEqual([]);
  });

  test.each(['none', 'gzip'] as const)(
    'leaves no files when it is aborted while its source (%s) hangs',
    async (compression) => {
      const key = compression === 'none' ? keyOf(1) : null;
      const { stored: bytes } = await packed(databaseOf(200), { compression, key });
      const directory = temporaryDirectory();
      const abort = new AbortController();
      async function* hanging() {
        yield bytes.subarray(0, bytes.length / 2);
        queueMicrotask(() => abort.abort(new Error('stopped')));
        await new Promise(() => undefined);
      }
      const options = { to: join(directory, 'db'), keys: [keyOf(1)], signal: abort.signal };
      await expect(unpackSnapshot(hanging(), options)).rejects.toThrow('stopped');
      expect(await readdir(directory)).toEqual([]);
    },
  );
});
