import { stripVTControlCharacters } from 'node:util';
import { transformSync } from 'rolldown/utils';
import { readProjectFile } from '../architecture/project-files.ts';
import { cutsOf, type Guard, mutate } from './guard.ts';

/**
 * Checks that a mutation applies, parses and uses no undefined name. Types are not checked,
 * because removing a condition often leaves unused or unreachable code.
 */
export function compileErrors(guard: Guard): readonly string[] {
  return cutsOf(guard).flatMap(({ file, find, without }) => {
    if (find === without) return [`nothing is taken out of ${file}`];
    try {
      const source = mutate(guard, file, readProjectFile(file));
      return errorsIn(file, source, `${find} ${without}`.match(/\b[a-z_]\w*/gi) ?? []);
    } catch (error) {
      return [error instanceof Error ? error.message : String(error)];
    }
  });
}

/** `define` replaces a name only where no scope declares it, so it marks the undefined ones. */
function errorsIn(file: string, source: string, words: readonly string[]): readonly string[] {
  const names = words.filter((word) => word !== 'this' && !(word in globalThis));
  const define = Object.fromEntries(names.map((name) => [name, `UNDEFINED_NAME_${name}`]));
  const { code, errors } = transformSync(file, source, { define, tsconfig: false });
  const undefinedNames = new Set(code.match(/(?<=UNDEFINED_NAME_)\w+/g));
  return [
    ...errors.map(({ message }) => `${file} does not parse: ${stripVTControlCharacters(message)}`),
    ...[...undefinedNames].map((name) => `${name} is not defined in ${file}`),
  ];
}
