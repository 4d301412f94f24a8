import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The response for one URL path. */
export interface PageFile {
  readonly type: string;
  readonly body: string | Uint8Array;
}

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml; charset=utf-8',
};

/** Reads the built page into memory, keyed by URL path. The files are few and small. */
export async function readPageFiles(): Promise<ReadonlyMap<string, PageFile>> {
  const directory = findPageDirectory();
  const names = (await readdir(directory)).filter((name) => types[extname(name)] !== undefined);
  const files = await Promise.all(
    names.map(async (name): Promise<[string, PageFile]> => {
      const body = await readFile(join(directory, name), 'utf8');
      return [`/${name === 'index.html' ? '' : name}`, { type: types[extname(name)] ?? '', body }];
    }),
  );
  return new Map(files);
}

/**
 * Finds the page that `npm run build` wrote. The search goes upwards because this module runs from
 * the bundle in `dist/` and, in tests, from `src/`.
 */
function findPageDirectory(): string {
  const path = join('dist', 'inspect-page');
  let root = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(root, path)) && root !== dirname(root)) root = dirname(root);
  return join(root, path);
}
