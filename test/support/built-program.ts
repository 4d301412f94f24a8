import { resolve } from 'node:path';

/**
 * Returns the directory of the build that this Node.js runs. V8 accepts a code cache only with the
 * options that it was made with, so CI's Node.js for the fault tests has its own copy.
 */
export function buildFor(runtime: string): string {
  const name = runtime === process.execPath ? 'cli' : 'cli-tuned';
  return resolve(import.meta.dirname, '../../dist/src', name);
}
