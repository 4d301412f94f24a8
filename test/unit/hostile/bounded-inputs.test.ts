import { appendFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import type { StateValue } from 'xstate';
import { EtcdError } from '../../../src/adapters/etcd/client/etcd-error.ts';
import { readBoltFile } from '../../../src/adapters/etcd/data-dir/bolt-file.ts';
import { readIdentity } from '../../../src/adapters/etcd/data-dir/identity-file.ts';
import { readSmallFile } from '../../../src/adapters/etcd/data-dir/small-file.ts';
import { acquireStateLock } from '../../../src/adapters/etcd/data-dir/state-lock.ts';
import { readPidFile, writePidFile } from '../../../src/adapters/etcd/process/pid-file.ts';
import { storeError } from '../../../src/adapters/object-stores/store-error.ts';
import { badConfig } from '../../../src/base/config/bad-config.ts';
import { fromFile } from '../../../src/base/config/config-file.ts';
import { parseDurationMs } from '../../../src/base/config/durations.ts';
import { realHostEnvironment } from '../../../src/base/config/host-environment.ts';
import { options } from '../../../src/base/config/options.ts';
import { createFindings } from '../../../src/base/config/raw-values.ts';
import { parseStoreUrl } from '../../../src/base/config/store-url.ts';
import { nearest } from '../../../src/base/config/suggest.ts';
import { matchesShape } from '../../../src/cli/client/shape.ts';
import { readArguments } from '../../../src/cli/read-arguments.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../src/cluster/peers/announcement-codec.ts';
import { decodeHeader, decodeLine } from '../../../src/node/event-log/decode-line.ts';
import { formatName, LineProblem } from '../../../src/node/event-log/line-syntax.ts';
import { peer } from '../../support/builders.ts';
import { cpuTimer } from '../../support/cpu-time.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { refusal } from '../base/config/machine.ts';
import { databaseOf } from '../cluster/backup/formats/databases.ts';

/** Regression tests for fuzzing finds. Each input here once cost too much or broke its parser. */
const long = 'x'.repeat(100_000);
const deep = `${'['.repeat(20_000)}${']'.repeat(20_000)}`;
let directory = '';

beforeAll(() => {
  directory = temporaryDirectory('bounds');
});

function thrown(work: () => unknown): string {
  try {
    work();
  } catch (problem) {
    return problem instanceof Error ? problem.message : String(problem);
  }
  throw new Error('it was taken');
}

function problemsIn(yaml: string): readonly string[] {
  const findings = createFindings();
  fromFile('/c', yaml, findings);
  return findings.problems;
}

describe('a configuration', () => {
  test('has long flags, keys and values truncated in error messages', async () => {
    const flags = { ...options };
    expect(readArguments([`--${long}`], flags).problems.join().length).toBeLessThan(300);
    const [key, name] = [long.slice(0, 1_000), long.slice(0, 500)];
    expect(problemsIn(`${key}: a\n${name}: b`).join().length).toBeLessThan(300);
    expect((await refusal({ flags: { 'health-check-interval': long } })).length).toBeLessThan(700);
    const text = await refusal({ flags: { name: 'a b' }, env: { [`E2D_${long}`]: 'x' } });
    expect(text.length).toBeLessThan(1_000);
    expect(badConfig({ problems: [long], warnings: [] }, 'h').message.length).toBeLessThan(1_100);
  });

  test('has a limited number of problems reported', () => {
    const problems = Array.from({ length: 5_000 }, (_, at) => `problem ${at}`);
    const { message } = badConfig({ problems, warnings: problems }, 'h');
    expect(message).toContain('Found 5000 problems');
    expect(message.match(/and 4970 more/g)).toHaveLength(2);
    expect(problemsIn('a: [\n'.repeat(500)).length).toBeLessThanOrEqual(5);
    const unknown = Array.from({ length: 500 }, (_, at) => `option-${at}: x`).join('\n');
    expect(problemsIn(unknown).length).toBeLessThan(25);
    expect(problemsIn(unknown).at(-1)).toBe('/c has more problems, which are not shown.');
  });

  test('that is too long or endless is not read', () => {
    expect(problemsIn(`# ${long}`)).toEqual(['/c is longer than 65536 characters.']);
    const { readFile } = realHostEnvironment();
    expect(thrown(() => readFile('/dev/zero'))).toBe('it is larger than 1048576 bytes');
    expect(readFile('/dev/null')).toHaveLength(0);
  });

  test('is parsed in at most linear time', () => {
    const cpuMs = cpuTimer();
    expect(parseDurationMs(`${'1'.repeat(100_000)}!`)).toBeUndefined();
    expect(nearest(long, Array<string>(200).fill(long.slice(1)))).toBeUndefined();
    expect(cpuMs()).toBeLessThan(1_000);
  });
});

describe('a file in the state directory', () => {
  test('identity.json is not read if it is far too long', async () => {
    await writeFile(join(directory, 'identity.json'), `"${' '.repeat(2 ** 20)}"`);
    await expect(readIdentity(directory)).rejects.toThrow(
      '1048578 bytes exceeds the limit of 1048576',
    );
    await rm(join(directory, 'identity.json'));
  });

  test('etcd.pid is damaged if it is far too long, and is not read', async () => {
    const launch = { exe: '/e', name: 'a', dataDir: '/d', clientUrl: 'u', version: '3.6.14' };
    await writePidFile(directory, { ...launch, pid: 1, startTime: '1', bootId: 'b', logOffset: 0 });
    expect(await readPidFile(directory)).toMatchObject(launch);
    await appendFile(join(directory, 'etcd.pid'), ' '.repeat(2 ** 20));
    expect(await readPidFile(directory)).toBe('damaged');
    await rm(join(directory, 'etcd.pid'));
  });

  test('e2d.lock is taken over if it is far too long, and is not read', async () => {
    const { path } = await acquireStateLock(directory);
    await expect(acquireStateLock(directory)).rejects.toThrow('in use by another e2d');
    await appendFile(path, ' '.repeat(2 ** 20));
    const lock = await acquireStateLock(directory);
    await expect(acquireStateLock(directory)).rejects.toThrow('in use by another e2d');
    await lock.release();
  });

  test('of any other kind has the same size limit', async () => {
    await writeFile(join(directory, 'manifest.json'), ' '.repeat(2 ** 20 + 1));
    await expect(readSmallFile(join(directory, 'manifest.json'))).rejects.toThrow(
      'exceeds the limit of 1048576',
    );
  });

  test('that claims giant database pages is damaged, and allocates no memory for them', async () => {
    const path = join(directory, 'db');
    for (const [offset, value] of [
      [8, 2n ** 31n],
      [8, 0n],
      [16, 2n ** 40n],
    ] as const) {
      await writeFile(path, withMeta(databaseOf(4), offset, value));
      expect(await readBoltFile(path)).toMatchObject({ kind: 'damaged' });
    }
  });
});

/** Writes the value into both meta pages, and updates their checksums. */
function withMeta(database: Buffer, offset: number, value: bigint): Buffer {
  for (const at of [16, 4096 + 16]) {
    const meta = database.subarray(at, at + 64);
    if (offset === 8) meta.writeUInt32LE(Number(value), offset);
    else meta.writeBigUInt64LE(value, offset);
    let hash = 0xcbf29ce484222325n;
    for (const byte of meta.subarray(0, 56)) {
      hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
    }
    meta.writeBigUInt64LE(hash, 56);
  }
  return database;
}

describe('external input', () => {
  test('is rejected safely when it is deeply nested', () => {
    const objects = `${'{"a":'.repeat(20_000)}1${'}'.repeat(20_000)}`;
    const nested: unknown = JSON.parse(objects);
    expect(matchesShape<StateValue>(nested, 'state')).toBe(false);
    const head = `"format":"${formatName}"`;
    const problemOf = (line: string) => {
      const header = decodeHeader(Buffer.from(line));
      return header instanceof LineProblem ? header.problem : null;
    };
    expect(problemOf(`{${head},"version":${deep}}`)).toBe('its format version is not a number');
    const checkpoint = `{"value":${objects}}`;
    expect(problemOf(`{${head},"version":1,"checkpoint":${checkpoint}}`)).toMatch(
      /nested too deeply/,
    );
  });

  test('is refused as the state of an event log entry', () => {
    const entry = { seq: 1, atMs: 0, actor: 'node', event: { type: 'x' }, effects: [] };
    const decode = (state: string) => decodeLine(Buffer.from(JSON.stringify({ ...entry, state })));
    expect(decode('active.(a b)')).toMatchObject(entry);
    expect(decode('('.repeat(80_000))).toMatchObject({
      problem: expect.stringContaining('at state'),
    });
  });

  test('is truncated in error messages', () => {
    expect(new EtcdError('unknown', long).message.length).toBeLessThan(2_100);
    const operation = { place: 's3://b', doing: `read "${long}"`, detail: `\u001b[2J${long}` };
    const { message } = storeError('failed', operation);
    expect(message.length).toBeLessThan(2_000);
    expect(message).not.toMatch(/\p{Cc}/u);
    expect(thrown(() => parseStoreUrl(`s3://${long}`)).length).toBeLessThan(500);
    expect(thrown(() => parseStoreUrl(long)).length).toBeLessThan(500);
  });

  test('is not a valid announcement if it is too long or has control characters', () => {
    const { liveness: _, ...announced } = peer('a');
    const bytes = Buffer.from(encodeAnnouncement(announced) ?? []);
    expect(decodeAnnouncement(bytes)).toEqual(announced);
    const tampered = JSON.parse(bytes.toString()) as unknown[];
    tampered[2] = 'a\u001b[2J';
    expect(decodeAnnouncement(Buffer.from(JSON.stringify(tampered)))).toBeNull();
    const padded = Buffer.concat([bytes, Buffer.alloc(513 - bytes.length, ' ')]);
    expect(decodeAnnouncement(padded)).toBeNull();
  });
});
