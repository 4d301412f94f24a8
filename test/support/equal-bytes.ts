/** Speeds up `toEqual` and similar matchers, which compare byte arrays one byte at a time. */
import { expect } from 'vitest';

function areEqualBytes(a: unknown, b: unknown): true | undefined {
  if (!(a instanceof Uint8Array && b instanceof Uint8Array)) return undefined;
  // Vitest's own rules decide about any difference.
  return a.constructor === b.constructor && Buffer.compare(a, b) === 0 ? true : undefined;
}

// Vitest runs a setup file again for each test file that shares the process.
const isInstalled = Symbol.for('e2d.equal-bytes');
if (!(isInstalled in globalThis)) expect.addEqualityTesters([areEqualBytes]);
Object.assign(globalThis, { [isInstalled]: true });
