import { createHash } from 'node:crypto';
import { getEventListeners } from 'node:events';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { checkStore } from '../../src/adapters/object-stores/check-store.ts';
import { hasConditionalWrites } from '../../src/adapters/object-stores/conditional-writes.ts';
import type { ObjectStore } from '../../src/adapters/object-stores/object-store.ts';

export interface ContractStore {
  readonly store: ObjectStore;
  /** Stops the store's server, if any, and removes its contents. */
  end(): Promise<void>;
}

const MIB = 1024 * 1024;
const SNAPSHOT = '2026-11-21T10:00:00Z-000000012345-a1b2c3';

/** The tests that every `ObjectStore` must pass. `make` returns a new empty store for each. */
export function describeStoreContract(
  name: string,
  make: () => Promise<ContractStore>,
  { verifiesChecksums = true } = {},
): void {
  const storeTest = (title: string, body: (store: ObjectStore) => Promise<void>) =>
    test(title, async () => {
      const { store, end } = await make();
      try {
        await body(store);
      } finally {
        store.close();
        await end();
      }
    });

  describe(`${name} keeps the contract of a store`, () => {
    describeReading(storeTest);
    describeListing(storeTest);
    describeCreating(storeTest);
    describeConcurrency(storeTest, verifiesChecksums);
    describeAbortAndRemove(storeTest);
  });
}

type StoreTest = (title: string, body: (store: ObjectStore) => Promise<void>) => void;

function describeReading(storeTest: StoreTest): void {
  storeTest('is empty at first', async (store) => {
    expect(await store.list('', defaultBounds())).toEqual([]);
    expect(await store.list(`${SNAPSHOT}/`, defaultBounds())).toEqual([]);
  });

  storeTest('gives back what was put in, byte for byte', async (store) => {
    const key = `${SNAPSHOT}/etcd.backup.gz`;
    await store.create(key, textOf('one ', 'two', '', '\0\n'), defaultBounds());
    expect(await readText(store, key)).toBe('one two\0\n');
    expect(await store.list('', defaultBounds())).toEqual([{ key, sizeBytes: 9 }]);
  });

  storeTest('keeps an empty object', async (store) => {
    await store.create('a/empty', textOf(), defaultBounds());
    expect(await store.list('', defaultBounds())).toEqual([{ key: 'a/empty', sizeBytes: 0 }]);
    expect(await readText(store, 'a/empty')).toBe('');
  });

  storeTest('lists by prefix, sorted, with sizes', async (store) => {
    const other = SNAPSHOT.replace('a1b2c3', 'd4e5f6');
    const keys = [
      'b/z',
      'top',
      `${other}/e2d.json`,
      'b/a',
      `${SNAPSHOT}/e2d.json`,
      'b/c/d',
      'b-c/x',
    ];
    for (const key of keys) await store.create(key, textOf(key), defaultBounds());
    const listed = async (prefix: string) =>
      (await store.list(prefix, defaultBounds())).map((object) => object.key);
    expect(await listed('')).toEqual([...keys].sort());
    expect(await listed('b/')).toEqual(['b/a', 'b/c/d', 'b/z']);
    expect(await listed('b')).toEqual(['b-c/x', 'b/a', 'b/c/d', 'b/z']);
    expect(await listed('b/c/')).toEqual(['b/c/d']);
    expect(await listed('2026-11-21T10:00:00Z-')).toEqual([
      `${SNAPSHOT}/e2d.json`,
      `${other}/e2d.json`,
    ]);
    const part = async (bounds: { readonly except?: string; readonly after?: string }) =>
      (await store.list('', { ...defaultBounds(), ...bounds })).map(({ key }) => key);
    expect(await part({ except: 'b/' })).toEqual(
      [...keys].sort().filter((key) => !key.startsWith('b/')),
    );
    expect(await part({ after: 'b/c/d' })).toEqual(['b/z', 'top']);
    expect(await part({ after: 'b/c' })).toEqual(['b/c/d', 'b/z', 'top']);
    expect(await listed('c')).toEqual([]);
    expect(await store.list('b/z', defaultBounds())).toEqual([{ key: 'b/z', sizeBytes: 3 }]);
  });

  storeTest('says that an object is missing', async (store) => {
    await store.create('a/here', textOf('x'), defaultBounds());
    for (const key of ['gone', 'a/gone', 'b/gone', 'a'])
      await expect(readText(store, key)).rejects.toMatchObject({ code: 'E2D_STORE_MISSING' });
  });
}

function describeListing(storeTest: StoreTest): void {
  // `-` and `.` sort before the slash, so a server that walks directories has another order.
  const keys = [
    'a',
    'b-c/x',
    'b.x',
    'b/a',
    'b/c/d',
    'b/c/e',
    'b/z',
    'b0',
    'ba/x',
    'c/1/1',
    'c/2/1',
  ];

  storeTest('lists everything after any key, directory name or part of one', async (store) => {
    for (const key of keys) await store.create(key, textOf('x'), defaultBounds());
    const starts = new Set(keys.flatMap((key) => [...key].map((_, at) => key.slice(0, at + 1))));
    for (const prefix of ['', 'b', 'b/']) {
      for (const after of [...starts, 'b/c0', 'b/ ', 'zz']) {
        const listed = await store.list(prefix, { ...defaultBounds(), after });
        expect(
          listed.map(({ key }) => key),
          `prefix "${prefix}" after "${after}"`,
        ).toEqual(keys.filter((key) => key.startsWith(prefix) && key > after));
      }
    }
  });

  storeTest('lists the same keys over several pages', async (store) => {
    for (const key of keys) await store.create(key, textOf('x'), defaultBounds());
    const options = [{}, { after: 'b' }, { except: 'b/' }, { after: 'b/a', except: 'b/c/' }];
    for (const prefix of ['', 'b', 'b/']) {
      for (const { after = '', except = '-' } of options) {
        const listed = await store.list(prefix, { ...defaultBounds(), after, except, pageSize: 2 });
        expect(
          listed.map(({ key }) => key),
          `"${prefix}" after "${after}" except "${except}"`,
        ).toEqual(
          keys.filter((key) => key.startsWith(prefix) && key > after && !key.startsWith(except)),
        );
      }
    }
  });

  storeTest('reads many objects with one signal, without a warning or a leak', async (store) => {
    await store.create('a/x', textOf('x'), defaultBounds());
    const warnings: string[] = [];
    const recordWarning = ({ name }: Error) => warnings.push(name);
    process.on('warning', recordWarning);
    onTestFinished(() => void process.off('warning', recordWarning));
    const { signal } = new AbortController();
    const read = async () => buffer(await store.read('a/x', { signal }));
    for (let count = 0; count < 16; count += 1) await read();
    await Promise.all(Array.from({ length: 16 }, read));
    await expect.poll(() => getEventListeners(signal, 'abort')).toEqual([]);
    expect(warnings).not.toContain('MaxListenersExceededWarning');
  });
}

function describeConcurrency(storeTest: StoreTest, verifiesChecksums: boolean): void {
  storeTest('does not mix two large uploads of one key', async (store) => {
    const bodies = ['a', 'b'].map((letter) => Buffer.alloc(11 * MIB, letter));
    let release = () => {};
    const otherIsDone = new Promise<void>((resolve) => {
      release = resolve;
    });
    let second: Promise<unknown> = Promise.resolve();
    // The second upload sends its first parts while the first waits before its last.
    async function* slow() {
      yield* bodies.slice(1);
      release();
      await first;
    }
    async function* fast() {
      yield* bodies.slice(0, 1);
      second = store.create('a/raced', slow(), defaultBounds()).catch((error: unknown) => error);
      await otherIsDone;
    }
    const first = store.create('a/raced', fast(), defaultBounds());
    await first;
    expect(await second).toMatchObject({ code: 'E2D_STORE_EXISTS' });
    const stored = await buffer(await store.read('a/raced', defaultBounds()));
    expect(bodies.map((body) => body.equals(stored))).toEqual([true, false]);
  });

  storeTest('has conditional writes, and the probe leaves nothing', async (store) => {
    expect(await hasConditionalWrites(store, defaultBounds())).toBe(true);
    expect(await store.list('', defaultBounds())).toEqual([]);
  });

  storeTest('passes the store check, which leaves other objects alone', async (store) => {
    await store.create('a/x', textOf('x'), defaultBounds());
    const { checks } = await checkStore(store, defaultBounds());
    expect(checks.filter(({ result }) => result !== 'passed')).toMatchObject(
      verifiesChecksums ? [] : [{ id: 'checksum', result: 'warning' }],
    );
    expect(await store.list('', defaultBounds())).toEqual([{ key: 'a/x', sizeBytes: 1 }]);
  });
}

function describeCreating(storeTest: StoreTest): void {
  storeTest('never writes over an object', async (store) => {
    await store.create('a/once', textOf('first'), defaultBounds());
    await expect(store.create('a/once', textOf('second'), defaultBounds())).rejects.toMatchObject({
      code: 'E2D_STORE_EXISTS',
    });
    expect(await readText(store, 'a/once')).toBe('first');
    await expect(store.create('a/once', blocks(12 * MIB), defaultBounds())).rejects.toMatchObject({
      code: 'E2D_STORE_EXISTS',
    });
    expect(await store.list('', defaultBounds())).toEqual([{ key: 'a/once', sizeBytes: 5 }]);
  });

  storeTest('writes over what other tools share, and over nothing else', async (store) => {
    await store.replace('control/etcd-cluster-spec', 'first', defaultBounds());
    await store.replace('control/etcd-cluster-spec', '2nd', defaultBounds());
    expect(await readText(store, 'control/etcd-cluster-spec')).toBe('2nd');
    const replaced = store.replace(`${SNAPSHOT}/e2d.json`, '{}', defaultBounds());
    await expect(replaced).rejects.toMatchObject({ code: 'E2D_STORE_EXISTS' });
    expect(await store.list('', defaultBounds())).toEqual([
      { key: 'control/etcd-cluster-spec', sizeBytes: 3 },
    ]);
  });

  storeTest('lets one of many concurrent writers of a key win, wholly', async (store) => {
    const bodies = Array.from({ length: 8 }, (_, writer) => `writer ${writer} `.repeat(1000));
    const outcomes = await Promise.allSettled(
      bodies.map((body) => store.create('a/raced', textOf(body, body), defaultBounds())),
    );
    const winners = outcomes.flatMap(({ status }, writer) =>
      status === 'fulfilled' ? [writer] : [],
    );
    expect(winners).toHaveLength(1);
    for (const outcome of outcomes)
      if (outcome.status === 'rejected')
        expect(outcome.reason).toMatchObject({ code: 'E2D_STORE_EXISTS' });
    const body = bodies[winners[0] ?? -1] ?? '';
    expect(await readText(store, 'a/raced')).toBe(body + body);
    expect(await store.list('', defaultBounds())).toHaveLength(1);
  });

  storeTest('takes a large object', async (store) => {
    const sizeBytes = 20 * MIB + 7;
    await store.create('large/object', blocks(sizeBytes), defaultBounds());
    expect(await store.list('large/', defaultBounds())).toEqual([
      { key: 'large/object', sizeBytes },
    ]);
    const read = await store.read('large/object', defaultBounds());
    expect(await digestOf(read)).toBe(await digestOf(blocks(sizeBytes)));
  });

  storeTest('shows nothing of an object before it is whole', async (store) => {
    const seen: unknown[] = [];
    const body = async function* () {
      yield* blocks(11 * MIB);
      seen.push(await store.list('', defaultBounds()));
      await expect(readText(store, 'a/growing')).rejects.toMatchObject({
        code: 'E2D_STORE_MISSING',
      });
      yield* textOf('end');
    };
    await store.create('a/growing', body(), defaultBounds());
    expect(seen).toEqual([[]]);
    expect(await store.list('', defaultBounds())).toEqual([
      { key: 'a/growing', sizeBytes: 11 * MIB + 3 },
    ]);
  });
}

function describeAbortAndRemove(storeTest: StoreTest): void {
  storeTest('leaves nothing of an object whose bytes end in an error', async (store) => {
    const body = async function* () {
      yield* blocks(11 * MIB);
      throw new Error('etcd went away');
    };
    await expect(store.create('a/half', body(), defaultBounds())).rejects.toThrow('etcd went away');
    expect(await store.list('', defaultBounds())).toEqual([]);
    await store.create('a/half', textOf('whole'), defaultBounds());
    expect(await readText(store, 'a/half')).toBe('whole');
  });

  storeTest('leaves nothing of a writing that is aborted, even if no byte comes', async (store) => {
    const controller = new AbortController();
    const reason = new Error('no longer the leader');
    const body = async function* () {
      yield* blocks(11 * MIB);
      setImmediate(() => controller.abort(reason));
      await new Promise(() => undefined);
    };
    const written = store.create('a/half', body(), { signal: controller.signal });
    await expect(written).rejects.toBe(reason);
    expect(await store.list('', defaultBounds())).toEqual([]);
    await store.create('a/half', textOf('whole'), defaultBounds());
    expect(await readText(store, 'a/half')).toBe('whole');
  });

  storeTest('does nothing for a signal that has aborted already', async (store) => {
    await store.create('a/x', textOf('x'), defaultBounds());
    const reason = new Error('too late');
    const signal = AbortSignal.abort(reason);
    await expect(store.list('', { signal })).rejects.toBe(reason);
    await expect(store.read('a/x', { signal })).rejects.toBe(reason);
    await expect(store.create('a/y', textOf('y'), { signal })).rejects.toBe(reason);
    await expect(store.remove('a/x', { signal })).rejects.toBe(reason);
    expect(await store.list('', defaultBounds())).toEqual([{ key: 'a/x', sizeBytes: 1 }]);
  });

  storeTest('ends a reading that is aborted with an error', async (store) => {
    await store.create('a/large', blocks(20 * MIB), defaultBounds());
    const controller = new AbortController();
    const read = await store.read('a/large', { signal: controller.signal });
    const reading = digestOf(read, () => controller.abort(new Error('no longer wanted')));
    await expect(reading).rejects.toThrow();
    expect(read.destroyed).toBe(true);
  });

  storeTest('removes an object, and only that one, once or twice', async (store) => {
    for (const key of ['a/x', 'a/xx', 'b/x']) await store.create(key, textOf('x'), defaultBounds());
    await store.remove('a/x', defaultBounds());
    await store.remove('a/x', defaultBounds());
    await store.remove('never/there', defaultBounds());
    const keys = (await store.list('', defaultBounds())).map(({ key }) => key);
    expect(keys).toEqual(['a/xx', 'b/x']);
    await store.create('a/x', textOf('again'), defaultBounds());
    expect(await readText(store, 'a/x')).toBe('again');
  });

  storeTest('has a name for people', async (store) => {
    expect(store.place).toMatch(/^(file|s3|azblob|gs|https?):\/\/./);
  });
}

/** A signal for calls that no test aborts. It only times out if the store hangs. */
export function defaultBounds(): { readonly signal: AbortSignal } {
  return { signal: AbortSignal.timeout(120_000) };
}

export async function* textOf(...parts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const part of parts) yield Buffer.from(part);
}

/** Yields `sizeBytes` bytes in odd-sized chunks, each with different content. */
export async function* blocks(sizeBytes: number): AsyncGenerator<Uint8Array> {
  const chunkBytes = 61_441;
  for (let from = 0; from < sizeBytes; from += chunkBytes)
    yield Buffer.alloc(Math.min(chunkBytes, sizeBytes - from), `block ${from} `);
}

export async function readText(store: ObjectStore, key: string): Promise<string> {
  const parts: Buffer[] = [];
  for await (const part of await store.read(key, defaultBounds())) parts.push(part);
  return Buffer.concat(parts).toString();
}

async function digestOf(
  bytes: Readable | AsyncIterable<Uint8Array>,
  onFirstChunk: () => void = () => undefined,
): Promise<string> {
  const hash = createHash('sha256');
  let count = 0;
  for await (const part of bytes) {
    if (count++ === 0) onFirstChunk();
    hash.update(part);
  }
  return hash.digest('hex');
}
