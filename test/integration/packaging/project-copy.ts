import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';

const project = resolve(import.meta.dirname, '../../..');
const parts = [
  ...['src', 'machines', 'docs', 'visualizations', 'README.md', 'CHANGELOG.md', 'LICENSE'],
  ...[
    'build.js',
    'is-installed.js',
    'package.json',
    'package-lock.json',
    'tsconfig.json',
    '.gitignore',
  ],
];

/**
 * Copies the sources into a new subdirectory of `directory`, and returns its path. A test must
 * build there, because other tests run and copy the project's own `dist/` at the same time.
 */
export function copyProject(directory: string): string {
  const copy = join(directory, 'project');
  mkdirSync(copy);
  for (const part of parts) cpSync(join(project, part), join(copy, part), { recursive: true });
  symlinkSync(join(project, 'node_modules'), join(copy, 'node_modules'));
  return copy;
}
