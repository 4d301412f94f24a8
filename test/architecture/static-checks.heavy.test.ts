import { spawnSync } from 'node:child_process';
import { join, relative } from 'node:path';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import { projectDirectory, projectFiles, readFiles } from './project-files.ts';
import { shellScripts } from './shell-scripts.ts';

const script = /\.[cm]?[jt]sx?$/;

describe('the linters', () => {
  test('Biome reads every JavaScript and TypeScript file except fixtures', () => {
    const scripts = projectFiles().filter(
      (path) => script.test(path) && !path.startsWith('test/fixtures/'),
    );
    // One cheap rule is enough to make Biome list the files that it reads.
    const args = ['lint', '--verbose', '--colors=off', '--only=suspicious/noDebugger', '.'];
    const { stdout } = spawnSync(join(projectDirectory, 'node_modules/.bin/biome'), args, {
      cwd: projectDirectory,
      encoding: 'utf8',
    });
    const linted = new Set(stdout.match(/(?<=^ {2}- ).+$/gm));
    expect(scripts).toContain('build.js');
    expect(scripts.filter((path) => !linted.has(path))).toEqual([]);
  });

  test('ShellCheck is given scripts with and without an extension', () => {
    expect(shellScripts()).toEqual(
      expect.arrayContaining([
        '.ci/run',
        'src/packaging/debian/postinst',
        'test/support/booted-machine.sh',
      ]),
    );
  });
});

describe('the type check', () => {
  const daemon = readConfig('tsconfig.json');
  const page = readConfig('src/tools/inspect-page/page/tsconfig.json');

  test('covers all of the source and nothing else', () => {
    const checked = [...daemon.fileNames, ...page.fileNames];
    const source = projectFiles().filter((path) => /^(src|machines)\//.test(path));
    expect(checked.map((path) => relative(projectDirectory, path)).sort()).toEqual(
      source.filter((path) => script.test(path)),
    );
  });

  test('gives the daemon no DOM types, and the page no Node.js types', () => {
    expect(daemon.options.lib).toEqual(['lib.es2025.d.ts']);
    expect(page.options.types).toEqual([]);
  });
});

// `expectTypeOf` does nothing at run time, and `npm run check` does not compile tests.
test('the type assertions in tests compile', () => {
  const paths = readFiles(/^test\/.*\.test\.ts$/)
    .filter(({ text }) => /\bexpectTypeOf[<(]|^ *\/\/ @ts-expect-error/m.test(text))
    .map(({ path }) => projectDirectory + path);
  const { options } = readConfig('test/tsconfig.json');
  const host = ts.createCompilerHost(options);
  // Like tsc, this parses only the comments that can cause a type error.
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseForTypeErrors;
  const program = ts.createProgram(paths, options, host);
  const errors = paths.flatMap((path) =>
    program.getSemanticDiagnostics(program.getSourceFile(path)),
  );
  expect(paths).not.toEqual([]);
  expect(ts.formatDiagnostics(errors, host)).toBe('');
});

function readConfig(path: string): ts.ParsedCommandLine {
  const host = { ...ts.sys, onUnRecoverableConfigFileDiagnostic: () => undefined };
  const config = ts.getParsedCommandLineOfConfigFile(projectDirectory + path, {}, host);
  if (config === undefined) throw new Error(`Cannot read ${path}.`);
  return config;
}
