import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { copyProgram, writeFiles } from './program.ts';
import { type PackageMetadata, projectRoot, readPackageMetadata } from './project.ts';

/**
 * `npm run build:npm [-- FOLDER]` builds a package without dependencies, so it installs offline. A
 * plain `npm pack` would depend on all the packages that `dist/` already bundles.
 */
/**
 * Adds e2db to the package. Its dependencies are optional peers: applications that use e2db install
 * them, and users who only run e2d do not need them.
 */
function copyLibrary(packageDir: string, { exports, dependencies }: PackageMetadata): void {
  const library = join(packageDir, 'dist/e2db');
  cpSync(join(projectRoot, 'dist/e2db/index.js'), join(library, 'index.js'));
  const tsc = join(projectRoot, 'node_modules/typescript/bin/tsc');
  const types = ['--project', join(projectRoot, 'src/e2db'), '--outDir', library];
  execFileSync(process.execPath, [tsc, ...types], { stdio: 'inherit' });
  const names = ['@grpc/grpc-js', 'etcd3', 'rxjs'];
  const peerDependencies = Object.fromEntries(
    names.map((name) => [name, `^${dependencies[name]}`]),
  );
  const peerDependenciesMeta = Object.fromEntries(names.map((name) => [name, { optional: true }]));
  const manifest = JSON.parse(readFileSync(join(packageDir, 'package.json'), 'utf8'));
  const fullManifest = { ...manifest, exports, peerDependencies, peerDependenciesMeta };
  writeFiles(packageDir, { 'package.json': `${JSON.stringify(fullManifest, null, 2)}\n` });
}

const [target = projectRoot] = process.argv.slice(2);
const directory = mkdtempSync(join(tmpdir(), 'e2d-npm-'));
try {
  const metadata = readPackageMetadata();
  copyProgram(directory, metadata);
  copyLibrary(directory, metadata);
  const options = ['--silent', '--pack-destination', resolve(target)];
  execFileSync('npm', ['pack', ...options], { cwd: directory, stdio: 'inherit' });
} finally {
  rmSync(directory, { recursive: true });
}
