import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';

/** The project root, with a trailing slash. */
export const projectRoot = fileURLToPath(new URL('../../', import.meta.url));

const byName = z.record(z.string(), z.string());
const metadataSchema = z.object({
  name: z.string(),
  version: z.string(),
  description: z.string(),
  license: z.string(),
  engines: z.object({ node: z.string() }),
  bin: byName,
  /** The packages that e2db imports. The daemon runs without them, so it installs offline. */
  optionalDependencies: byName,
  /** The packages that the build copies into `dist/`. npm does not read this field. */
  inlinedDependencies: z.array(z.string()),
  devDependencies: byName,
});

export type PackageMetadata = z.infer<typeof metadataSchema>;

export function readPackageMetadata(): PackageMetadata {
  return metadataSchema.parse(JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')));
}
