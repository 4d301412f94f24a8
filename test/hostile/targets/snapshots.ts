import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { readBoltFile } from '../../../src/adapters/etcd/data-dir/bolt-file.ts';
import { encrypt } from '../../../src/cluster/backup/formats/encryption.ts';
import { gunzip } from '../../../src/cluster/backup/formats/gunzip.ts';
import { seal } from '../../../src/cluster/backup/formats/sealed-chunks.ts';
import {
  keyFromCaKey,
  keyFromFile,
  SnapshotKey,
} from '../../../src/cluster/backup/formats/snapshot-key.ts';
import { unpackSnapshot } from '../../../src/cluster/backup/formats/unpack-snapshot.ts';
import type { SeededRandom } from '../../../src/tools/simulation/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { databaseOf } from '../../unit/cluster/backup/formats/databases.ts';
import type { Target } from '../fuzz.ts';
import { databaseBuilder } from './database-builder.ts';
import { databaseScans } from './database-scans.ts';

const fixture = (name: string) =>
  readFileSync(new URL(`../../fixtures/e2d-go-snapshots/${name}`, import.meta.url));
const caKey = fixture('ca-key.der');
const key = keyFromCaKey(caKey);
const database = databaseOf(4);
const withChecksum = Buffer.concat([database, createHash('sha256').update(database).digest()]);
const maxContentBytes = 2 ** 20;

async function* randomChunks(bytes: Uint8Array, random: SeededRandom): AsyncGenerator<Uint8Array> {
  const size = random.pick([1, 13, 4096, 2 ** 20]);
  for (let at = 0; at < bytes.length; at += Math.max(size, bytes.length >> 8)) {
    yield bytes.subarray(at, at + Math.max(size, bytes.length >> 8));
  }
}

async function concatChunks(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return Buffer.concat(parts);
}

async function* singleChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

const encrypted = await concatChunks(
  encrypt(singleChunk(withChecksum), { key, plainBytes: withChecksum.length }),
);
/** A gzip bomb: a kilobyte expands to a megabyte. */
const bomb = gzipSync(Buffer.concat([database, Buffer.alloc(64 * 2 ** 20)]), { level: 9 });
const sealedOf = (bytes: Uint8Array) => concatChunks(seal(singleChunk(bytes), key));
const sealed = await sealedOf(withChecksum);
const sealedBomb = await sealedOf(Buffer.concat([database, Buffer.alloc(8 * 2 ** 20)]));
const stored = [
  ...[gzipSync(withChecksum), gzipSync(database, { level: 0 }), encrypted, gzipSync(encrypted)],
  ...[database, withChecksum, bomb, fixture('gzip'), fixture('encrypted'), fixture('plain')],
  ...[sealed, gzipSync(sealed), sealedBomb],
];

/** Wraps the input in a random choice of valid outer layers. */
async function layered(input: Uint8Array, random: SeededRandom): Promise<Uint8Array> {
  switch (random.integer(0, 6)) {
    case 0:
      return gzipSync(input);
    case 1:
      return gzipSync(
        await concatChunks(encrypt(singleChunk(input), { key, plainBytes: input.length })),
      );
    case 2:
      return concatChunks(encrypt(singleChunk(input), { key, plainBytes: input.length }));
    case 3:
      return sealedOf(input);
    default:
      return input;
  }
}

function snapshots(): Target {
  let directory: string | null = null;
  return {
    name: 'snapshots',
    corpus: stored,
    words: [
      'ENCRYPTED:',
      'ENCRYPTED:\x03',
      Buffer.from('1f8b0800000000000003', 'hex'),
      Buffer.alloc(10, 0xff),
    ],
    secrets: [key.bytes.toString('hex'), key.bytes.toString('base64')],
    maxMs: 1000,
    async feed(input, random) {
      directory ??= temporaryDirectory('fuzz');
      const to = join(directory, 'db');
      const keys = random.pick([[key], [new SnapshotKey(Buffer.alloc(32, 1)), key], []]);
      const trailing = random.chance(0.5) ? 'refuse' : 'ignore';
      const signal = new AbortController().signal;
      const source = randomChunks(await layered(input, random), random);
      const unpacking = unpackSnapshot(source, { to, keys, trailing, signal, maxContentBytes });
      const [unpacked] = await Promise.allSettled([unpacking]);
      const remainingFiles = (await readdir(directory)).join();
      const expected = unpacked.status === 'fulfilled' ? 'db' : '';
      if (remainingFiles !== expected) throw new Error(`it left ${remainingFiles}`);
      await rm(to, { force: true });
      if (unpacked.status === 'rejected') throw unpacked.reason;
    },
    async close() {
      if (directory !== null) await rm(directory, { recursive: true, force: true });
      directory = null;
    },
  };
}

const gzip: Target = {
  name: 'gzip streams',
  corpus: stored.filter((one) => one[0] === 0x1f && one.length < 100_000),
  async feed(input, random) {
    const trailing = random.chance(0.5) ? 'refuse' : 'ignore';
    let bytes = 0;
    for await (const chunk of gunzip(randomChunks(input, random), { trailing })) {
      bytes += chunk.length;
      if (chunk.length > 2 ** 20) throw new Error(`a chunk of ${chunk.length} bytes`);
      if (bytes > 4 * 2 ** 20) return;
    }
  },
};

function boltFiles(): Target {
  let directory: string | null = null;
  const fnv = (bytes: Buffer) =>
    bytes.reduce(
      (hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n),
      0xcbf29ce484222325n,
    );
  return {
    name: 'databases',
    corpus: [database, databaseOf(2)],
    async feed(input, random) {
      directory ??= temporaryDirectory('fuzz');
      const bytes = Buffer.from(input);
      if (bytes.length > 4180 && random.chance(0.8)) {
        // Anyone who changes a page can also fix its checksum.
        for (const at of [16, 4096 + 16]) {
          if (random.chance(0.7)) {
            const field = random.pick([8, 16, 40, 48]);
            const value = random.pick([
              0n,
              1n,
              2n ** 20n,
              2n ** 32n - 1n,
              2n ** 52n,
              2n ** 64n - 1n,
            ]);
            if (field === 8) bytes.writeUInt32LE(Number(BigInt.asUintN(32, value)), at + field);
            else bytes.writeBigUInt64LE(value, at + field);
          }
          bytes.writeBigUInt64LE(fnv(bytes.subarray(at, at + 56)), at + 56);
        }
      }
      await writeFile(join(directory, 'db'), bytes);
      const before = process.memoryUsage().arrayBuffers;
      await readBoltFile(join(directory, 'db'));
      const allocatedBytes = process.memoryUsage().arrayBuffers - before;
      if (allocatedBytes > 16 * 2 ** 20)
        throw new Error(`it took ${allocatedBytes} bytes of memory`);
    },
    async close() {
      if (directory !== null) await rm(directory, { recursive: true, force: true });
      directory = null;
    },
  };
}

function keyFiles(): Target {
  let directory: string | null = null;
  const text = key.bytes.toString('hex');
  return {
    name: 'snapshot keys',
    corpus: [caKey, key.bytes, text, `${key.bytes.toString('base64')}\n`, pem],
    secrets: [text, key.bytes.toString('base64')],
    async feed(input, random) {
      directory ??= temporaryDirectory('fuzz');
      await writeFile(join(directory, 'key'), input);
      // Each file is valid for at most one of the two readers.
      if (random.chance(0.5)) await keyFromFile(join(directory, 'key'));
      else keyFromCaKey(input);
    },
    async close() {
      if (directory !== null) await rm(directory, { recursive: true, force: true });
      directory = null;
    },
  };
}

const pem = [
  '-----BEGIN RSA PRIVATE KEY-----',
  ...(caKey.toString('base64').match(/.{1,64}/g) ?? []),
  '-----END RSA PRIVATE KEY-----',
].join('\n');

export const snapshotTargets: readonly Target[] = [
  snapshots(),
  gzip,
  boltFiles(),
  databaseScans,
  databaseBuilder,
  keyFiles(),
];
