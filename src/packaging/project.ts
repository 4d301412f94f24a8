import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The project root, with a trailing slash. */
export const projectRoot = fileURLToPath(new URL('../../', import.meta.url));

/** e2d's package metadata. */
export interface PackageMetadata {
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly engines: { readonly node: string };
  readonly exports: object;
  readonly dependencies: Readonly<Record<string, string>>;
}

export function readPackageMetadata(): PackageMetadata {
  return JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
}
