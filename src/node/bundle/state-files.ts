import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { eventLogDirOf } from '../../base/config/paths.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { bytesOf } from '../event-log/log-bytes.ts';
import { compressedSuffix, parseSegmentName } from '../event-log/segment-name.ts';

/** A segment is closed at 8 MiB, and its last entry may cross that mark. */
export const maxSegmentBytes = 10 * 1024 * 1024;

export interface SegmentFile {
  /** Without `.gz`, because a segment can be compressed between listing and reading. */
  readonly name: string;
  readonly modifiedMs: number;
}

/** Lists the event log segments of a state directory, newest first. */
export async function listSegments(stateDir: string): Promise<readonly SegmentFile[]> {
  const directory = eventLogDirOf(stateDir);
  const found = new Map<string, SegmentFile>();
  const files = await readdir(directory, { withFileTypes: true }).catch(nullIfMissing);
  for (const file of files ?? []) {
    const parsed = parseSegmentName(file.name);
    if (parsed === null || !file.isFile()) continue;
    const path = join(directory, file.name);
    const name = parsed.isCompressed ? file.name.slice(0, -compressedSuffix.length) : file.name;
    const info =
      (await stat(path).catch(nullIfMissing)) ??
      (await stat(`${path}${compressedSuffix}`).catch(nullIfMissing));
    if (info !== null) found.set(name, { name, modifiedMs: info.mtimeMs });
  }
  return [...found.values()].sort(
    (a, b) => b.modifiedMs - a.modifiedMs || b.name.localeCompare(a.name),
  );
}

/** Returns the uncompressed content of a segment that `listSegments` named. */
export async function readSegment(stateDir: string, name: string): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of bytesOf(join(eventLogDirOf(stateDir), name))) {
    size += chunk.length;
    if (size > maxSegmentBytes) throw new Error(`it is larger than ${maxSegmentBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Returns the last bytes of a file, or null if it does not exist. */
export async function readTail(path: string, maxBytes: number) {
  const info = await stat(path).catch(nullIfMissing);
  if (info === null || !info.isFile()) return null;
  const start = Math.max(0, info.size - maxBytes);
  const chunks: Buffer[] = await createReadStream(path, { start, end: info.size }).toArray();
  return { bytes: Buffer.concat(chunks), isCut: start > 0 };
}
