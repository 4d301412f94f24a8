import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { copyProgram, writeInto } from './program.ts';
import { type About, projectFolder, readPackageMetadata } from './project.ts';

/**
 * `npm run build:npm [-- FOLDER]` builds a package without dependencies, so it installs offline. A
 * plain `npm pack` would depend on all the packages that `dist/` already bundles.
 */
/**
 * Adds e2db to the package. Its dependencies are optional peers: applications that use e2db install
 * them, and users who only run e2d do not need them.
 */
function copyLibrary(place: string, { exports, dependencies }: About): void {
  const library = join(place, 'dist/e2db');
  cpSync(join(projectFolder, 'dist/e2db/index.js'), join(library, 'index.js'));
  const tsc = join(projectFolder, 'node_modules/typescript/bin/tsc');
  const types = ['--project', join(projectFolder, 'src/e2db'), '--outDir', library];
  execFileSync(process.execPath, [tsc, ...types], { stdio: 'inherit' });
  const names = ['@grpc/grpc-js', 'etcd3', 'rxjs'];
  const peerDependencies = Object.fromEntries(
    names.map((name) => [name, `^${dependencies[name]}`]),
  );
  const peerDependenciesMeta = Object.fromEntries(names.map((name) => [name, { optional: true }]));
  const manifest = JSON.parse(readFileSync(join(place, 'package.json'), 'utf8'));
  const whole = { ...manifest, exports, peerDependencies, peerDependenciesMeta };
  writeInto(place, { 'package.json': `${JSON.stringify(whole, null, 2)}\n` });
}

const [target = projectFolder] = process.argv.slice(2);
const folder = mkdtempSync(join(tmpdir(), 'e2d-npm-'));
try {
  const about = readPackageMetadata();
  copyProgram(folder, about);
  copyLibrary(folder, about);
  const options = ['--silent', '--pack-destination', resolve(target)];
  execFileSync('npm', ['pack', ...options], { cwd: folder, stdio: 'inherit' });
} finally {
  rmSync(folder, { recursive: true });
}
