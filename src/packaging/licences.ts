import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectFolder } from './project.ts';

interface Locked {
  readonly version?: string;
  readonly license?: string;
  readonly dev?: boolean;
}

/**
 * Returns the licences of all packages bundled in `dist/`, as those licences require. Each text
 * appears once, below the names of the packages that use it.
 */
export function licences(): string {
  const lock = readFileSync(join(projectFolder, 'package-lock.json'), 'utf8');
  const packages: Readonly<Record<string, Locked>> = JSON.parse(lock).packages;
  const holders = new Map<string, string[]>();
  for (const [path, { version, license = '', dev = false }] of Object.entries(packages)) {
    const folder = join(projectFolder, path);
    if (path === '' || dev || !existsSync(folder)) continue;
    const file = readdirSync(folder).find((name) => /^(licen[cs]e|copying)/i.test(name));
    const text = file === undefined ? license : readFileSync(join(folder, file), 'utf8').trim();
    const name = `${path.replace(/^.*node_modules\//, '')} ${version}`;
    holders.set(text, [...(holders.get(text) ?? []), name]);
  }
  return [...holders].map(([text, names]) => `${names.join('\n')}\n\n${text}\n`).join('\n---\n\n');
}
