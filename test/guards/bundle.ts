import { build, type Plugin } from 'rolldown';
import { projectDirectory, readProjectFile } from '../architecture/project-files.ts';
import { originalLocations } from '../runner/compiled-source.ts';
import { cutsOf, type Guard, mutate } from './guard.ts';

const entry = `${projectDirectory}test/guards/virtual-entry.js`;

/**
 * Writes a test file and its imports as one module, without the guard if there is one. This is much
 * faster than loading the modules one by one, but `vi.mock` has no effect in it.
 */
export async function bundleTest(test: string, guard: Guard | null, output: string): Promise<void> {
  const mutatedFiles = guard === null ? [] : cutsOf(guard).map(({ file }) => file);
  const notLoaded = new Set(mutatedFiles);
  const sources: Plugin = {
    name: 'mutated-sources',
    resolveId: { filter: { id: /virtual-entry\.js$/ }, handler: () => entry },
    load: {
      filter: { id: [entry, ...mutatedFiles.map((file) => projectDirectory + file)] },
      handler: (id) => {
        if (id === entry) return entrySource(test, mutatedFiles);
        const file = id.slice(projectDirectory.length);
        notLoaded.delete(file);
        return guard && mutate(guard, file, readProjectFile(file));
      },
    },
  };
  await build({
    input: entry,
    platform: 'node',
    tsconfig: false,
    logLevel: 'silent',
    external: /^(?!(xstate|zod|rxjs|tslib)$)[^./]/,
    plugins: [sources, originalLocations, fixedRandomInputs, watchedCatchBlocks],
    output: { file: output, codeSplitting: false },
  });
  if (notLoaded.size > 0) throw new Error(`${test} does not load ${[...notLoaded].join(' or ')}`);
}

function entrySource(test: string, mutatedFiles: readonly string[]): string {
  const imports = `import './watch-test.ts'; import '../../${test}';`;
  const changesChart = mutatedFiles.some(
    (file) => file.startsWith('machines/') && chartKey.test(readProjectFile(file)),
  );
  if (!changesChart) return imports;
  return `${imports}
    import { charts } from '../../machines/index.ts';
    import { checkChartNames } from './chart-names.ts';
    checkChartNames(charts);`;
}

const chartKey = /\b(guards?|actions|entry|exit|target|on):/;

/** A property test must give the same result in every run. */
const fixedRandomInputs: Plugin = {
  name: 'fixed-random-inputs',
  transform: {
    filter: { code: "from 'fast-check'" },
    handler: (source) => `import { configureGlobal as fixSeed } from 'fast-check';
      fixSeed({ seed: 1, endOnFailure: true });
      ${source}`,
  },
};

/** Reports every caught error to `watch-test.ts`. */
const watchedCatchBlocks: Plugin = {
  name: 'watched-catch-blocks',
  renderChunk: (code) =>
    code.replaceAll(
      /\} catch (?:\(([\w$]+)\) )?\{/g,
      (_, name = 'unnamedError') => `} catch (${name}) { globalThis.noteCaught?.(${name});`,
    ),
};
