import type { Stats } from 'node:fs';
import * as files from 'node:fs/promises';
import { FileCallLimiter } from './call-limits.ts';

/** Shared by all backup stores, because their calls block the same process-wide thread pool. */
const limits = new FileCallLimiter();

type FileCall = (...given: never[]) => Promise<unknown>;

/** Wraps a file system function so that it returns in time, or rejects with `NoAnswer`. */
export function limited<Call extends FileCall>(call: Call): Call {
  return ((...given: never[]) => limits.make(() => call(...given))) as Call;
}

// The `node:fs/promises` functions for file stores, which must never call that module directly.
export const chown = limited(files.chown);
export const link = limited(files.link);
export const lstat = limited(files.lstat);
export const mkdir = limited(files.mkdir);
export const readFile = limited(files.readFile);
export const readdir = limited(files.readdir);
export const realpath = limited(files.realpath);
export const rename = limited(files.rename);
export const rmdir = limited(files.rmdir);
export const stat = limited(files.stat);
export const unlink = limited(files.unlink);

/** Removes a file now, or as soon as the file system responds again. */
export function unlinkEventually(path: string): Promise<void> {
  return limits.owe(() => files.unlink(path));
}

/** The part of `FileHandle` that a file store uses. */
export interface OpenFile {
  read(
    buffer: Buffer,
    offset: number,
    length: number,
    position?: number | null,
  ): Promise<{ readonly bytesRead: number; readonly buffer: Buffer }>;
  write(bytes: Uint8Array, offset: number): Promise<{ readonly bytesWritten: number }>;
  stat(): Promise<Stats>;
  chown(uid: number, gid: number): Promise<void>;
  sync(): Promise<void>;
  datasync(): Promise<void>;
  close(): Promise<void>;
}

/** Opens a file whose methods are also limited. A file that opens after the timeout is closed. */
export async function open(path: string, flags: string | number, mode?: number): Promise<OpenFile> {
  const close = (file: files.FileHandle) => limits.owe(() => file.close());
  const file = await limits.make(
    () => files.open(path, flags, mode),
    (late) => close(late).catch(() => undefined),
  );
  return {
    read: (...given) => limits.make(() => file.read(...given)),
    write: (...given) => limits.make(() => file.write(...given)),
    stat: () => limits.make(() => file.stat()),
    chown: (...given) => limits.make(() => file.chown(...given)),
    sync: () => limits.make(() => file.sync()),
    datasync: () => limits.make(() => file.datasync()),
    close: () => close(file),
  };
}
