import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../files/package-root.ts';

/** Returns the version from e2d's package.json, which is above both the sources and the build. */
export function e2dVersion(): string {
  const manifest: unknown = JSON.parse(readFileSync(join(packageRoot(), 'package.json'), 'utf8'));
  const hasVersion = typeof manifest === 'object' && manifest !== null && 'version' in manifest;
  return hasVersion && typeof manifest.version === 'string' ? manifest.version : 'unknown';
}

/** Injected by `build.js`. It is not defined when the sources run directly. */
declare const commitOfBuild: string | null;

/** The commit that this e2d was built from, or null if it is unknown. */
export const e2dCommit = typeof commitOfBuild === 'undefined' ? null : commitOfBuild;
