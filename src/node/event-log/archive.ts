import { createReadStream, createWriteStream } from 'node:fs';
import { readdir, rename, rm, stat, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { nullIfMissing } from '../../base/files/missing.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import { compressedSuffix, parseSegmentName } from './segment-name.ts';

export interface ArchiveOptions {
  readonly directory: string;
  /** The limit on the total size of all closed segments. */
  readonly maxBytes: number;
  readonly maxAgeMs: number;
  /** Wall time, because no other clock gives the age of files from earlier runs. */
  readonly wallNowMs: () => number;
  /** The name of the open segment, which the archive never touches. */
  readonly current: () => string | null;
  /** Called for the first of consecutive failures, and not again until an attempt succeeds. */
  readonly onProblem: (thrown: unknown) => void;
}

interface ClosedSegment {
  readonly name: string;
  readonly bytes: number;
  readonly endedMs: number;
}

const partialSuffix = `${compressedSuffix}.part`;

/** Compresses closed segments and deletes old ones, one file at a time in the background. */
export class Archive {
  readonly #options: ArchiveOptions;
  readonly #closing = new AbortController();
  #work: Promise<void> | null = null;
  #isRerunRequested = false;
  #hasFailed = false;

  constructor(options: ArchiveOptions) {
    this.#options = options;
  }

  /** Starts a cleanup. If one is running, another follows it. */
  cleanUp(): void {
    if (this.#closing.signal.aborted) return;
    if (this.#work !== null) this.#isRerunRequested = true;
    else this.#work = this.#run();
  }

  /** Resolves when nothing is left to do. */
  async idle(): Promise<void> {
    await this.#work;
  }

  /** Stops as soon as possible. The next run of e2d finishes the remaining work. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#work;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    try {
      do {
        this.#isRerunRequested = false;
        await cleanUpSegments(this.#options, signal);
        this.#hasFailed = false;
      } while (this.#isRerunRequested && !signal.aborted);
    } catch (error) {
      if (!signal.aborted && !this.#hasFailed) {
        this.#hasFailed = true;
        this.#options.onProblem(error);
      }
    } finally {
      this.#work = null;
    }
  }
}

async function cleanUpSegments(options: ArchiveOptions, signal: AbortSignal): Promise<void> {
  await removePartialFiles(options.directory);
  try {
    for (const { name } of await closedSegments(options)) {
      if (signal.aborted) return;
      if (!name.endsWith(compressedSuffix)) await compress(join(options.directory, name), signal);
    }
  } finally {
    // Deleting old segments matters most when the disk is too full for compression.
    await pruneSegments(options);
  }
}

/** Removes the partial files of interrupted compressions. */
async function removePartialFiles(directory: string): Promise<void> {
  for (const name of await namesIn(directory)) {
    const isPartial = name.endsWith(partialSuffix) && parseSegmentName(name.slice(0, -5)) !== null;
    if (isPartial) await rm(join(directory, name), { force: true });
  }
}

/** Returns the closed segments, oldest first. */
async function closedSegments(options: ArchiveOptions): Promise<readonly ClosedSegment[]> {
  const { directory, current } = options;
  const segments: ClosedSegment[] = [];
  for (const name of await namesIn(directory)) {
    if (parseSegmentName(name) === null || name === current()) continue;
    const { size, mtimeMs } = await stat(join(directory, name));
    segments.push({ name, bytes: size, endedMs: mtimeMs });
  }
  return segments.sort((a, b) => a.endedMs - b.endedMs || (a.name < b.name ? -1 : 1));
}

async function pruneSegments(options: ArchiveOptions): Promise<void> {
  const { directory, maxBytes, maxAgeMs, wallNowMs } = options;
  const segments = await closedSegments(options);
  let total = segments.reduce((sum, { bytes }) => sum + bytes, 0);
  for (const { name, bytes, endedMs } of segments) {
    if (total <= maxBytes && wallNowMs() - endedMs <= maxAgeMs) continue;
    await rm(join(directory, name), { force: true });
    total -= bytes;
  }
}

/** Compresses a segment. At least one complete copy exists at all times. */
async function compress(path: string, signal: AbortSignal): Promise<void> {
  const partialPath = `${path}${partialSuffix}`;
  try {
    const { atime, mtime } = await stat(path);
    await pipeline(
      createReadStream(path),
      createGzip(),
      createWriteStream(partialPath, { mode: 0o600, flush: true }),
      { signal },
    );
    await utimes(partialPath, atime, mtime);
    await rename(partialPath, `${path}${compressedSuffix}`);
  } catch (error) {
    await rm(partialPath, { force: true });
    throw error;
  }
  // Without this, a power loss could leave neither file.
  await syncDirectory(dirname(path));
  await rm(path);
}

async function namesIn(directory: string): Promise<readonly string[]> {
  return (await readdir(directory).catch(nullIfMissing))?.sort() ?? [];
}
