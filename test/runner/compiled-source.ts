import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type Plugin as BuildPlugin, build } from 'rolldown';
import type { Plugin } from 'vitest/config';

const root = join(import.meta.dirname, '../..');
/** Vitest leaves everything in `node_modules` to Node.js. */
const cache = join(root, 'node_modules/.cache');
/** Vitest would load the slower development build of XState, and the ES5 build of RxJS. */
const libraries: Record<string, string> = {
  xstate: join(root, 'node_modules/xstate/dist/xstate.esm.js'),
  rxjs: join(root, 'node_modules/rxjs/dist/esm/index.js'),
};

const sourceDirectories = ['src', 'machines', 'test', 'bench'].map((name) => join(root, name, '/'));

const isCompiled = (path: string) =>
  /(?<!\.test)\.ts$/.test(path) && sourceDirectories.some((top) => path.startsWith(top));

let directory: Promise<string> | undefined;

/**
 * Compiles the modules that tests import once per run, and lets Node.js load them. Vitest's own
 * loader sends each module to each process, and turns every call between two files into a property
 * lookup. `vi.mock` has no effect on compiled modules.
 */
export const compiledSource: Plugin = {
  name: 'compiled-source',
  enforce: 'pre',
  async resolveId(source, importer) {
    if (!importer?.startsWith(join(root, 'test/'))) return null;
    const file = resolve(importer, '..', source);
    const path = isCompiled(file) ? file : libraries[source];
    // Vitest reports a missing file with its real path, and the line that imports it.
    if (path === undefined || !existsSync(path)) return null;
    directory ??= compile();
    return join(await directory, relative(root, path).replace(/\.[jt]s$/, '.mjs'));
  },
};

async function compile(): Promise<string> {
  const modules = sourceDirectories.flatMap((top) =>
    readdirSync(top, { recursive: true, encoding: 'utf8' })
      .map((path) => top + path)
      .filter(isCompiled),
  );
  // Two runs in one checkout must not overwrite each other's files.
  mkdirSync(cache, { recursive: true });
  const dir = mkdtempSync(join(cache, 'e2d-compiled-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
  await build({
    input: [...modules, ...Object.values(libraries)],
    cwd: root,
    platform: 'node',
    tsconfig: false,
    treeshake: false,
    logLevel: 'silent',
    resolve: { alias: libraries, symlinks: false },
    external: /^(?!(xstate|rxjs|tslib)$)[^./]/,
    plugins: [originalLocations],
    output: {
      dir,
      preserveModules: true,
      preserveModulesRoot: root,
      entryFileNames: '[name].mjs',
      sourcemap: true,
    },
  });
  return dir;
}

/** Modules find fixtures relative to their own location. */
export const originalLocations: BuildPlugin = {
  name: 'original-locations',
  transform: {
    filter: { code: 'import.meta.' },
    handler: (source, id) => ({
      code: source
        .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id)))
        .replaceAll('import.meta.filename', JSON.stringify(id))
        .replaceAll('import.meta.dirname', JSON.stringify(dirname(id))),
      // No line moves, so stack traces stay correct.
      map: null,
    }),
  },
};
