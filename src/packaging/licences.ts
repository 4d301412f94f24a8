import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from './project.ts';

interface LockfilePackage {
  readonly version?: string;
  readonly license?: string;
  readonly dev?: boolean;
}

/**
 * Returns the licences of all packages bundled in `dist/`, as those licences require. Each text
 * appears once, below the names of the packages that use it.
 */
export function licences(): string {
  const lock = readFileSync(join(projectRoot, 'package-lock.json'), 'utf8');
  const packages: Readonly<Record<string, LockfilePackage>> = JSON.parse(lock).packages;
  const packagesByText = new Map<string, string[]>();
  for (const [path, { version, license = '', dev = false }] of Object.entries(packages)) {
    const directory = join(projectRoot, path);
    if (path === '' || dev || !existsSync(directory)) continue;
    const file = readdirSync(directory).find((name) => /^(licen[cs]e|copying)/i.test(name));
    const text = file === undefined ? license : readFileSync(join(directory, file), 'utf8').trim();
    const name = `${path.replace(/^.*node_modules\//, '')} ${version}`;
    packagesByText.set(text, [...(packagesByText.get(text) ?? []), name]);
  }
  return [...packagesByText]
    .map(([text, names]) => `${names.join('\n')}\n\n${text}\n`)
    .join('\n---\n\n');
}
