import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { openLogs } from '../../../../src/node/event-log/open-logs.ts';
import type { LogNote } from '../../../../src/node/event-log/read-log.ts';
import { settings } from '../../../support/builders.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { collect, isHeader, Recording } from './recording.ts';

/** A run in several segments, all but the last one compressed. */
async function recordedRun(nonce: string, hour = 0): Promise<Recording> {
  const recording = new Recording(temporaryDirectory(), {
    settings: settings('a', { nonce }),
    limits: { segmentBytes: 5_000 },
    clock: {
      nowMs: () => 1_000,
      wallTime: () => new Date(Date.parse('2026-01-02T00:00:00Z') + hour * 3_600_000),
    },
  });
  recording.begin().probes(30);
  await recording.journal.close();
  const next = new Recording(recording.directory, { settings: settings('b', { nonce: 'next' }) });
  await next.journal.cleanupDone();
  await next.journal.close();
  for (const file of await recording.files()) {
    if (file.includes('next')) await rm(join(recording.directory, file));
  }
  return recording;
}

function collectNotes() {
  const notes: LogNote[] = [];
  return { notes, onNote: (note: LogNote) => notes.push(note) };
}

async function seqsOf(run: { lines(): AsyncIterable<object> } | undefined) {
  const lines = run === undefined ? [] : await collect(run.lines());
  return lines.flatMap((line) => ('seq' in line ? [line.seq] : []));
}

const upTo = (last: number) => Array.from({ length: last }, (_, index) => index + 1);

test('a directory is read as its runs, each in the order of its segments', async () => {
  const { directory, last } = await recordedRun('one');
  const { notes, onNote } = collectNotes();
  const [run, ...others] = await openLogs([directory], { onNote });
  expect(others).toEqual([]);
  expect(run).toMatchObject({ run: 'one', header: { segment: 1, checkpoint: null } });
  expect(run?.segments.length).toBeGreaterThan(3);
  expect(await seqsOf(run)).toEqual(upTo(last.seq));
  const headers = (await collect(run?.lines() ?? (async function* () {})())).filter(isHeader);
  expect(headers.map(({ segment }) => segment)).toEqual(upTo(headers.length));
  expect(notes).toEqual([]);
});

test('files in any order are read the same, whatever they are called', async () => {
  const { directory, last } = await recordedRun('one');
  const [{ segments } = { segments: [] }] = await openLogs([directory]);
  const renamed = temporaryDirectory();
  const files = segments.map(({ file }, index) => ({
    file,
    to: join(renamed, `${9 - index}.log`),
  }));
  for (const { file, to } of files) await cp(file, to);
  const { notes, onNote } = collectNotes();
  const [run] = await openLogs(files.map(({ to }) => to).reverse(), { onNote });
  expect(await seqsOf(run)).toEqual(upTo(last.seq));
  expect(notes).toEqual([]);
});

test('runs come in the order in which they began', async () => {
  const [late, early] = [await recordedRun('late', 2), await recordedRun('early', 1)];
  const runs = await openLogs([late.directory, early.directory]);
  expect(runs.map(({ run }) => run)).toEqual(['early', 'late']);
});

describe('an anomaly is reported, and the log is still read:', () => {
  test('a segment that is not there', async () => {
    const { directory, last } = await recordedRun('one');
    const [{ segments } = { segments: [] }] = await openLogs([directory]);
    for (const { file } of segments.slice(1, 3)) await rm(file);
    const next = segments[3]?.header.checkpoint?.seq ?? 0;
    const { notes, onNote } = collectNotes();
    const [run] = await openLogs([directory], { onNote });
    const seqs = await seqsOf(run);
    expect(seqs.at(-1)).toBe(last.seq);
    expect(seqs.slice(seqs.indexOf(next + 1) - 1)[0]).toBeLessThan(next);
    expect(notes).toMatchObject([{ kind: 'gap', file: segments[3]?.file }]);
    expect(notes[0]?.sentence).toContain(`to ${next} are missing`);
  });

  test('the shorter copy of a segment, in either order', async () => {
    const { directory, last } = await recordedRun('one');
    const newest = (await recordedFiles(directory)).at(-1) ?? '';
    const content = await readFile(newest);
    const plain = newest.endsWith('.gz') ? gunzipSync(content) : content;
    const early = join(temporaryDirectory(), 'early.jsonl');
    await writeFile(early, plain.subarray(0, plain.indexOf('\n') + 1));
    for (const paths of [
      [early, directory],
      [directory, early],
    ]) {
      const { notes, onNote } = collectNotes();
      const [run] = await openLogs(paths, { onNote });
      expect(run?.segments.at(-1)?.file).toBe(newest);
      expect(await seqsOf(run)).toEqual(upTo(last.seq));
      expect(notes).toMatchObject([{ kind: 'twice', file: early }]);
    }
  });

  test('a segment that is there twice', async () => {
    const { directory, last } = await recordedRun('one');
    const [compressed = ''] = await recordedFiles(directory);
    const plain = compressed.replace('.gz', '');
    await writeFile(plain, gunzipSync(await readFile(compressed)));
    const { notes, onNote } = collectNotes();
    const [run] = await openLogs([directory], { onNote });
    expect(await seqsOf(run)).toEqual(upTo(last.seq));
    expect(notes.map(({ sentence }) => sentence)).toEqual([
      `Skipped ${compressed}, because it is the same segment as ${plain}.`,
    ]);
  });

  test.each([
    ['', 'it is empty.'],
    ['{"format":"e2d-ev', 'its first line is not valid JSON.'],
  ])('a segment of which only %j was written', async (text, reason) => {
    const { directory, last } = await recordedRun('one');
    const file = join(directory, '20260102T030405Z-two-0001.jsonl');
    await writeFile(file, text);
    const { notes, onNote } = collectNotes();
    const [run] = await openLogs([directory], { onNote });
    expect(await seqsOf(run)).toEqual(upTo(last.seq));
    expect(notes.map(({ sentence }) => sentence)).toEqual([
      `${file} is not an e2d event log: ${reason} It was skipped.`,
    ]);
    await expect(openLogs([file])).rejects.toMatchObject({ code: 'E2D_LOG_FOREIGN', exit: 2 });
  });
});

describe('what holds no log is an error that names it:', () => {
  test.each([
    ['nowhere', 'E2D_LOG_UNREADABLE', /Cannot read .*nowhere: no such file or directory/],
    ['empty', 'E2D_LOG_UNREADABLE', /^The directory .*empty contains no event log\.$/],
    ['other.jsonl', 'E2D_LOG_FOREIGN', /other\.jsonl is not an e2d event log/],
  ])('%s', async (name, code, message) => {
    const directory = temporaryDirectory();
    await mkdir(join(directory, 'empty'));
    await writeFile(join(directory, 'other.jsonl'), '{"level":30}');
    await expect(openLogs([join(directory, name)])).rejects.toMatchObject({
      code,
      exit: 2,
      message: expect.stringMatching(message),
    });
  });

  test('a foreign file among the segments of a directory', async () => {
    const { directory } = await recordedRun('one');
    await writeFile(join(directory, 'other.jsonl'), '{"level":30}\n');
    await expect(openLogs([directory])).rejects.toMatchObject({ code: 'E2D_LOG_FOREIGN' });
  });
});

async function recordedFiles(directory: string): Promise<readonly string[]> {
  const [run] = await openLogs([directory]);
  return run?.segments.map(({ file }) => file) ?? [];
}
