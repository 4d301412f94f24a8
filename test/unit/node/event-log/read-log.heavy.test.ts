import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import {
  type LogNote,
  type ReadOptions,
  readLog,
} from '../../../../src/node/event-log/read-log.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { collect, Recording } from './recording.ts';

/** A short log as text: a header, four entries, and one repeat. */
async function recorded(): Promise<string> {
  const recording = new Recording(temporaryDirectory()).begin();
  return `${(await recording.lines()).join('\n')}\n`;
}

async function* chunks(bytes: Uint8Array, size = bytes.length): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

function read(text: string | Uint8Array, options: ReadOptions & { readonly size?: number } = {}) {
  const bytes = chunks(typeof text === 'string' ? Buffer.from(text) : text, options.size);
  return collect(readLog({ name: 'x.jsonl', bytes }, options));
}

async function errorMessageOf(reading: Promise<unknown>): Promise<string> {
  const error = await reading.then(
    () => 'no error',
    (thrown: unknown) => thrown,
  );
  if (!(error instanceof E2dError)) throw error;
  expect(error.exit).toBe(2);
  expect(error.remedy).toMatch(/\.$/);
  return `${error.code}: ${error.message}`;
}

describe('a log reads the same', () => {
  test.each([1, 7, 100_000])('in pieces of %i bytes, packed or not', async (size) => {
    const text = await recorded();
    const lines = await read(text);
    expect(lines).toHaveLength(6);
    expect(await read(text, { size })).toEqual(lines);
    expect(await read(gzipSync(text), { size })).toEqual(lines);
  });

  test('without its last line break, or with those of Windows', async () => {
    const text = await recorded();
    const notes: LogNote[] = [];
    const onNote = (note: LogNote) => notes.push(note);
    expect(await read(text.trimEnd(), { onNote })).toEqual(await read(text));
    expect(await read(`\uFEFF${text.replaceAll('\n', '\r\n')}`, { onNote })).toEqual(
      await read(text),
    );
    expect(notes).toEqual([]);
  });

  test('from a file that was compressed since it was listed', async () => {
    const directory = temporaryDirectory();
    const text = await recorded();
    await writeFile(join(directory, 'x.jsonl.gz'), gzipSync(text));
    expect(await collect(readLog(join(directory, 'x.jsonl')))).toEqual(await read(text));
  });
});

test('wherever a log is cut off, all whole lines of it are read', async () => {
  const text = await recorded();
  const allLines = await read(text);
  const headerEnd = text.indexOf('\n');
  for (let length = headerEnd + 1; length < text.length; length += 13) {
    const notes: LogNote[] = [];
    const cut = text.slice(0, length);
    const lines = await read(cut, { onNote: (note) => notes.push(note) });
    const count = cut.split('\n').length - 1;
    const isTorn = !cut.endsWith('\n') && lines.length === count;
    expect(lines).toEqual(allLines.slice(0, lines.length));
    expect(lines.length - count).toBeLessThanOrEqual(1);
    expect(notes.map(({ sentence }) => sentence)).toEqual(
      isTorn ? [`x.jsonl ends in the middle of line ${count + 1}. That line was skipped.`] : [],
    );
  }
});

describe('what is no event log is said to be none:', () => {
  const notALogPrefix = 'E2D_LOG_FOREIGN: x.jsonl is not an e2d event log:';
  test.each([
    ['nothing', '', 'it is empty'],
    ['text', 'hello\nworld\n', 'its first line is not valid JSON'],
    ['bytes', new Uint8Array([0xff, 0xfe, 0, 10]), 'its first line is not valid UTF-8'],
    ['a JSON log', '{"level":"info"}\n', 'its first line does not contain "format":"e2d-events"'],
    ['a list', '[1]\n', 'its first line does not contain "format":"e2d-events"'],
    ['a JSON string', '"e2d-events"', 'its first line does not contain "format":"e2d-events"'],
    [
      'an object that looks like a decoding error',
      '{"problem":"x","kind":"y"}\n',
      'its first line does not contain "format":"e2d-events"',
    ],
    ['a blob', 'x'.repeat(2_000), 'its first line is longer than 1000 bytes'],
    ['compressed text', gzipSync('hello\n'), 'its first line is not valid JSON'],
  ])('%s', async (_, text, problem) => {
    expect(await errorMessageOf(read(text, { maxLineBytes: 1_000 }))).toBe(
      `${notALogPrefix} ${problem}.`,
    );
  });
});

describe('what an event log must not hold is named by its line:', () => {
  const withLineReplaced = (line: number, text: string) => async () => {
    const lines = (await recorded()).split('\n');
    lines[line - 1] = text;
    return lines.join('\n');
  };
  const event = '"event":{"type":"x"},"state":"s"';
  test.each([
    ['other text', withLineReplaced(3, 'oops'), 'line 3 is not valid JSON'],
    ['an empty line', withLineReplaced(3, ''), 'line 3 is not valid JSON'],
    ['a number', withLineReplaced(3, '7'), 'line 3 is not a JSON object'],
    ['another object', withLineReplaced(3, '{"a":1}'), 'line 3 is invalid at seq: Invalid input'],
    [
      'an entry without effects',
      withLineReplaced(3, `{"seq":2,"atMs":0,"actor":"node",${event}}`),
      'line 3 is invalid at effects: Invalid input',
    ],
    [
      'a negative time',
      withLineReplaced(3, '{"seq":2,"atMs":-1,"again":1}'),
      'line 3 is invalid at atMs: Too small',
    ],
    [
      'a repeat of a missing entry',
      withLineReplaced(3, '{"seq":2,"atMs":1,"again":99}'),
      'line 3 repeats entry 99, which is missing',
    ],
    [
      'a second header',
      async () => (await recorded()).repeat(2),
      'line 7 is the header of another segment',
    ],
    [
      'an incomplete header',
      async () => '{"format":"e2d-events","version":1}\n',
      'its first line is invalid at run',
    ],
    [
      'a line that is too long',
      withLineReplaced(3, ' '.repeat(5_000)),
      'line 3 is longer than 4000 bytes',
    ],
  ])('%s', async (_, make, problem) => {
    const errorMessage = await errorMessageOf(read(await make(), { maxLineBytes: 4_000 }));
    expect(errorMessage).toContain(`E2D_LOG_DAMAGED: The event log x.jsonl is damaged: ${problem}`);
  });
});

test('a format that is not known is named, with what to do', async () => {
  const errorMessage = await errorMessageOf(
    read('{"format":"e2d-events","version":3,"new":true}\n'),
  );
  expect(errorMessage).toBe(
    'E2D_LOG_VERSION: Cannot read the event log x.jsonl: its format version is 3, but this ' +
      'e2d reads only versions 1 and 2.',
  );
});

describe('what cannot be read is said to be unreadable:', () => {
  test.each([
    ['nowhere.jsonl', 'no such file or directory'],
    ['.', 'it is a directory'],
    ['x.jsonl/y', 'part of the path is not a directory'],
  ])('%s', async (name, reason) => {
    const directory = temporaryDirectory();
    await writeFile(join(directory, 'x.jsonl'), 'x');
    const errorMessage = await errorMessageOf(collect(readLog(join(directory, name))));
    expect(errorMessage).toContain('E2D_LOG_UNREADABLE: Cannot read the event log ');
    expect(errorMessage).toContain(`${join(directory, name)}: ${reason}`);
  });

  test('a compressed file that was cut off', async () => {
    const compressed = gzipSync(await recorded());
    const errorMessage = await errorMessageOf(read(compressed.subarray(0, compressed.length - 20)));
    expect(errorMessage).toContain('x.jsonl: it is a damaged gzip file (unexpected end of file).');
  });
});

describe('no bytes whatever', () => {
  const expectOnlyE2dErrors = async (bytes: Uint8Array) => {
    try {
      await read(bytes, { maxLineBytes: 1_000_000 });
    } catch (error) {
      expect(error).toBeInstanceOf(E2dError);
    }
  };

  test('make the reader fail without a clear message', async () => {
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 500 }), expectOnlyE2dErrors), {
      numRuns: 500,
    });
  });

  test('put into a log do, nor into a compressed one', async () => {
    const text = Buffer.from(await recorded());
    const change = fc.tuple(fc.nat(text.length - 1), fc.uint8Array({ maxLength: 8 }), fc.boolean());
    const property = fc.property(fc.array(change, { maxLength: 4 }), async (changes) => {
      let bytes: Uint8Array = Buffer.from(text);
      for (const [at, replacement] of changes)
        bytes = Buffer.concat([bytes.subarray(0, at), replacement, bytes.subarray(at + 1)]);
      await expectOnlyE2dErrors(bytes);
      const compressed = Buffer.from(gzipSync(text));
      for (const [at, [byte = 0]] of changes) compressed[at % compressed.length] = byte;
      await expectOnlyE2dErrors(compressed);
    });
    await fc.assert(property, { numRuns: 300 });
  });

  test('that are JSON objects do, each after a header', async () => {
    const header = (await recorded()).split('\n')[0] ?? '';
    const line = fc.record(
      {
        seq: fc.anything(),
        atMs: fc.oneof(fc.nat(), fc.anything()),
        again: fc.oneof(fc.nat(), fc.anything()),
        event: fc.oneof(fc.constant({ type: 'x', atMs: 1 }), fc.anything()),
        effects: fc.oneof(fc.constant([]), fc.anything()),
      },
      { requiredKeys: [] },
    );
    const property = fc.property(fc.array(line, { maxLength: 5 }), async (lines) => {
      const text = lines.map((value) =>
        JSON.stringify(value, (_, inner) => (typeof inner === 'bigint' ? 1 : inner)),
      );
      await expectOnlyE2dErrors(Buffer.from([header, ...text, ''].join('\n')));
    });
    await fc.assert(property, { numRuns: 300 });
  });
});
