import { join } from 'node:path';
import { build } from 'rolldown';
import type { Plugin } from 'vitest/config';

const root = join(import.meta.dirname, '../..');
const dir = join(root, 'node_modules/.cache/e2d-simulation');

/**
 * Makes the seeds and the corpus run on a bundle of the simulation. Vitest's module loader turns
 * every call between two source files into a property lookup, which slows a seed down.
 */
export function bundledSimulation(): Plugin {
  let built: Promise<unknown> | undefined;
  return {
    name: 'bundled-simulation',
    enforce: 'pre',
    async resolveId(source, importer) {
      const isSimulationTest = importer?.startsWith(join(root, 'test/simulation/'));
      if (!isSimulationTest || !source.endsWith('/run-scenario.ts')) return null;
      built ??= build({
        input: join(root, 'src/tools/simulation/run-scenario.ts'),
        platform: 'node',
        tsconfig: false,
        logLevel: 'silent',
        external: /^(?!xstate$)[^./]/,
        output: { dir, entryFileNames: '[name].mjs', chunkFileNames: '[name].mjs' },
      });
      await built;
      return join(dir, 'run-scenario.mjs');
    },
  };
}
