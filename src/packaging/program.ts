import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, extname, join } from 'node:path';
import { licences } from './licences.ts';
import { type About, projectFolder } from './project.ts';

/** Returns the bundle files of the latest build. `dist/` may also contain older ones. */
function built(): readonly string[] {
  const names = JSON.parse(readFileSync(join(projectFolder, 'dist/files.json'), 'utf8'));
  return names
    .map((name: string) => `dist/src/cli/${name}`)
    .filter((path: string) => existsSync(join(projectFolder, path)) && extname(path) !== '.map');
}

/** Other files that e2d reads at run time. It finds them by these relative paths. */
const parts = ['dist/inspect-page', 'visualizations', 'docs/sbom.cdx.json'];

/** Copies the built program into a directory, from which it runs with only Node.js. */
export function copyProgram(folder: string, about: About): void {
  for (const part of [...built(), ...parts]) {
    cpSync(join(projectFolder, part), join(folder, part), { recursive: true });
  }
  const { version, description, license, engines } = about;
  const bin = { e2d: 'dist/src/cli/main.js' };
  const manifest = { name: 'e2d', version, description, license, type: 'module', engines, bin };
  writeInto(folder, {
    'package.json': `${JSON.stringify(manifest, null, 2)}\n`,
    'docs/licences.txt': licences(),
  });
}

/** Writes files into a directory. The keys are relative paths. */
export function writeInto(folder: string, files: Readonly<Record<string, string | Buffer>>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(join(folder, dirname(path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
}
