import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The project directory, with a trailing slash. */
export const projectDirectory = fileURLToPath(new URL('../../', import.meta.url));

/** Returns the project-relative paths of the tracked and unignored files that match. */
export function projectFiles(pattern = /./): readonly string[] {
  const listed = execFileSync('git', ['ls-files', '-z', '-co', '--exclude-standard'], {
    cwd: projectDirectory,
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  });
  return [...new Set(listed.split('\0'))]
    .filter((path) => path !== '' && pattern.test(path) && existsSync(projectDirectory + path))
    .sort();
}

export function readProjectFile(path: string): string {
  return readFileSync(projectDirectory + path, 'utf8');
}

/** The files that match, with their text. */
export function readFiles(pattern: RegExp): readonly SourceFile[] {
  return projectFiles(pattern).map((path) => ({ path, text: readProjectFile(path) }));
}

export interface SourceFile {
  readonly path: string;
  readonly text: string;
}
