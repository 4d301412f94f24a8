import type { Stats } from 'node:fs';
import * as files from 'node:fs/promises';
import { FileCallLimiter } from './call-limits.ts';

/** Shared by all backup stores, because their calls block the same process-wide thread pool. */
const limiter = new FileCallLimiter();

type FileCall = (...args: never[]) => Promise<unknown>;

/** Wraps a file system function so that it returns in time, or rejects with `NoAnswer`. */
export function withCallLimit<Call extends FileCall>(call: Call): Call {
  return ((...args: never[]) => limiter.make(() => call(...args))) as Call;
}

// The `node:fs/promises` functions for file stores, which must never call that module directly.
export const chown = withCallLimit(files.chown);
export const link = withCallLimit(files.link);
export const lstat = withCallLimit(files.lstat);
export const mkdir = withCallLimit(files.mkdir);
export const readFile = withCallLimit(files.readFile);
export const readdir = withCallLimit(files.readdir);
export const realpath = withCallLimit(files.realpath);
export const rename = withCallLimit(files.rename);
export const rmdir = withCallLimit(files.rmdir);
export const stat = withCallLimit(files.stat);
export const unlink = withCallLimit(files.unlink);

/** Removes a file now, or as soon as the file system responds again. */
export function unlinkEventually(path: string): Promise<void> {
  return limiter.runEventually(() => files.unlink(path));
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
  const close = (file: files.FileHandle) => limiter.runEventually(() => file.close());
  const file = await limiter.make(
    () => files.open(path, flags, mode),
    (lateFile) => close(lateFile).catch(() => undefined),
  );
  return {
    read: (...args) => limiter.make(() => file.read(...args)),
    write: (...args) => limiter.make(() => file.write(...args)),
    stat: () => limiter.make(() => file.stat()),
    chown: (...args) => limiter.make(() => file.chown(...args)),
    sync: () => limiter.make(() => file.sync()),
    datasync: () => limiter.make(() => file.datasync()),
    close: () => close(file),
  };
}
