import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { constants, Script } from 'node:vm';

interface LoadedModule {
  readonly script: Script;
  readonly exports: object;
}

type ModuleFunction = (
  exports: object,
  require: (id: string) => unknown,
  module: { exports: object },
  filename: string,
  directory: string,
) => void;

const directory = dirname(fileURLToPath(import.meta.url));
const requireExternal = createRequire(import.meta.url);
const loaded = new Map<string, LoadedModule>();

/**
 * Loads a bundle file with the V8 code cache from the build, because compiling takes a fifth of the
 * start-up time. A different Node.js version ignores the cache and compiles.
 */
export function load(name: string): object {
  const known = loaded.get(name);
  if (known !== undefined) return known.exports;
  const filename = join(directory, name);
  const cachedData = readCodeCache(filename);
  const source = readFileSync(filename, 'latin1');
  const script = new Script(
    `(function (exports, require, module, __filename, __dirname) {${source}\n})`,
    {
      filename,
      importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
      ...(cachedData === null ? {} : { cachedData }),
    },
  );
  const module = { exports: {} };
  // Register the module before it runs, because bundle files may import each other in a cycle.
  loaded.set(name, { script, exports: module.exports });
  const run = script.runInThisContext() as ModuleFunction;
  run(module.exports, requireModule, module, filename, directory);
  return module.exports;
}

function requireModule(id: string): unknown {
  return id.startsWith('./') ? load(id.slice(2)) : requireExternal(id);
}

/**
 * V8 does not check that a code cache matches the CPU architecture. The ABI version lets the caches
 * of several major Node.js versions exist side by side.
 */
const codeCachePath = (filename: string) =>
  `${filename}.${process.versions.modules}.${process.arch}.code`;

/** V8 does not check that a code cache matches the source, so the name must contain a hash. */
const isNamedByContent = (name: string) => /-[\w-]{8}\.cjs$/.test(name);

function readCodeCache(filename: string): Buffer | null {
  if (!isNamedByContent(filename)) return null;
  try {
    return readFileSync(codeCachePath(filename));
  } catch {
    return null;
  }
}

/** A smaller file compiles quickly. */
const smallestCachedBytes = 2_000;

/** Writes a code cache next to each loaded file. It covers every function that has run so far. */
export function keepCode(): void {
  for (const [name, { script }] of loaded) {
    const filename = join(directory, name);
    if (!isNamedByContent(name) || statSync(filename).size < smallestCachedBytes) continue;
    const path = codeCachePath(filename);
    writeFileSync(`${path}.half`, script.createCachedData());
    renameSync(`${path}.half`, path);
  }
}
