import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { productionPackages } from '../../../src/packaging/lock-file.ts';
import { writeFiles } from '../../../src/packaging/program.ts';
import { projectRoot, readPackageMetadata } from '../../../src/packaging/project.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { startClusterAndWrite } from './installed-node.ts';
import { copyProject } from './project-copy.ts';

const { version, devDependencies } = readPackageMetadata();
/** An installation from git installs all build tools, which takes minutes on a busy machine. */
const timeout = 1_500_000;
const withEtcd = { E2D_ETCD_BIN_DIR: `${process.env['E2D_ETCD_BIN_DIR']}` };
const staleChunk = 'stale-12345678.cjs';

const application = (library: string) => `import { open, serial, table, text } from '${library}';
const tables = { people: table({ id: serial(), name: text() }) };
const db = await open({ etcd: process.argv[2] ?? '', namespace: 'app', tables });
const { id } = await db.people.insert({ name: 'Ada' });
console.log((await db.people.get(id))?.name);
db.close();
/* @ts-expect-error */
export const wrong = () => db.people.insert({ name: 5 });
`;

let directory: string;
let checkout: string;
let gitUrl: string;
let tarball: string;

function run(cwd: string, command: string, ...args: string[]): string {
  // With one thread for file operations, npm needs a fifth less CPU time to unpack packages.
  const env = { ...process.env, ...(command === 'npm' && { UV_THREADPOOL_SIZE: '1' }) };
  return execFileSync(command, args, { cwd, env, encoding: 'utf8', stdio: 'pipe', timeout });
}

/** Creates a TypeScript application that depends on one package, and returns its directory. */
function installApplication(name: string, dependency: string, library: string): string {
  const app = join(directory, name);
  writeFiles(app, { 'package.json': '{ "type": "module" }', 'app.ts': application(library) });
  const nodeTypes = `@types/node@${devDependencies['@types/node']}`;
  run(app, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', dependency, nodeTypes);
  return app;
}

const offline = () => ['--offline', '--cache', join(directory, 'empty-cache')];
const megabytesIn = (path: string) => Number.parseInt(run(path, 'du', '-sm', '.'), 10);

beforeAll(() => {
  directory = temporaryDirectory('npm');
  checkout = copyProject(directory);
  gitUrl = `git+file://${checkout}`;
  run(checkout, 'git', 'init');
  run(checkout, 'git', '-c', 'core.compression=0', 'add', '.');
  const identity = ['user.name=Test', 'user.email=test@example.com', 'commit.gpgsign=false'];
  run(checkout, 'git', ...identity.flatMap((one) => ['-c', one]), 'commit', '-qm', 'Test');
  // The copy shares the project's packages, so "npm pack" must not have to install them again.
  run(checkout, process.execPath, 'is-installed.js');
  writeFiles(checkout, {
    'dist/files.json': JSON.stringify([staleChunk]),
    [`dist/src/cli/${staleChunk}`]: '',
  });
  tarball = join(checkout, run(checkout, 'npm', 'pack', '--silent').trim());
}, timeout);

describe('the tarball from npm pack', { timeout }, () => {
  test('has the runtime files and the licences, and no leftovers of the build', () => {
    expect(tarball).toBe(join(checkout, `e2d-${version}.tgz`));
    const paths = run(directory, 'tar', '-tzf', tarball)
      .replaceAll(/^package\//gm, '')
      .split('\n');
    expect(paths).toEqual(
      expect.arrayContaining([
        ...['LICENSE', 'CHANGELOG.md', 'README.md', 'dist/licences.txt', 'docs/sbom.cdx.json'],
        ...['dist/inspect-page/index.html', 'dist/inspect-page/main.js', 'visualizations/node.svg'],
        ...['dist/usage-page/main.js', 'dist/usage-page/style.css', 'docs/deploy/e2d.service'],
      ]),
    );
    expect(paths.filter((path) => /cli\/(stale-|.*\.map$)/.test(path))).toEqual([]);
    // V8 crashes on a code cache that was built for another CPU architecture.
    const caches = paths.flatMap((path) => /\.(\w+)\.code$/.exec(path)?.[1] ?? []);
    expect(new Set(caches)).toEqual(new Set([process.arch]));
  });

  test('bundles only packages that the SBOM and the licence notices list', () => {
    const bundle = join(checkout, 'dist/src/cli');
    const bundled = readdirSync(bundle)
      .filter((name) => name.endsWith('.map'))
      .flatMap((name): string[] => JSON.parse(readFileSync(join(bundle, name), 'utf8')).sources)
      .flatMap((path) => /node_modules\/(?:.*node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
    expect(bundled).toContain('node_modules/xstate');
    const listed = new Set(productionPackages().map(({ path }) => path));
    expect([...new Set(bundled)].filter((path) => !listed.has(path))).toEqual([]);
  });

  test('installs globally without a network, and runs a cluster', () => {
    const prefix = join(directory, 'global');
    run(directory, 'npm', 'install', '--global', '--prefix', prefix, ...offline(), tarball);
    const e2d = join(prefix, 'bin/e2d');
    expect(run(directory, e2d, 'version')).toContain(`e2d ${version} (commit `);
    // This command loads most of the code.
    expect(run(directory, e2d, 'simulate', '--seed', '7')).toContain('7');
    startClusterAndWrite(e2d, withEtcd);
  });

  test('runs a cluster as a dependency, and both e2db packages write to it with types', () => {
    run(checkout, join(projectRoot, 'node_modules/.bin/tsx'), 'src/packaging/e2db.ts', directory);
    const full = installApplication('full', tarball, 'e2d/e2db');
    const small = installApplication('small', join(directory, `e2db-${version}.tgz`), 'e2db');
    expect(megabytesIn(join(full, 'node_modules'))).toBeLessThan(50);
    expect(megabytesIn(join(small, 'node_modules/e2db'))).toBe(1);
    expect(existsSync(join(small, 'node_modules/e2db/LICENSE'))).toBe(true);

    const flags = ['--strict', '--module', 'nodenext', '--target', 'es2022', '--types', 'node'];
    const tsc = join(projectRoot, 'node_modules/typescript/bin/tsc');
    const sources = [full, small].map((app) => join(app, 'app.ts'));
    const compiled = spawnSync(tsc, [...flags, '--skipDefaultLibCheck', ...sources], {
      cwd: full,
      encoding: 'utf8',
      timeout,
    });
    expect(compiled).toMatchObject({ stdout: '', status: 0 });

    const { url } = startClusterAndWrite(join(full, 'node_modules/.bin/e2d'), withEtcd);
    for (const app of [full, small])
      expect(run(app, process.execPath, 'app.js', url)).toBe('Ada\n');
  });
});

describe('a git URL', { timeout }, () => {
  test('installs as a dependency, with the command and e2db', () => {
    const app = installApplication('from-git', gitUrl, 'e2d/e2db');
    expect(megabytesIn(join(app, 'node_modules'))).toBeLessThan(50);
    expect(existsSync(join(app, 'node_modules/e2d/dist/e2db/index.d.ts'))).toBe(true);
    const script = "console.log(typeof (await import('e2d/e2db')).open)";
    expect(run(app, process.execPath, '--input-type=module', '--eval', script)).toBe('function\n');
    startClusterAndWrite(join(app, 'node_modules/.bin/e2d'), withEtcd);
  });

  test('is refused for a global installation, which npm would leave as a dangling link', () => {
    const prefix = join(directory, 'global-from-git');
    mkdirSync(join(prefix, 'lib/node_modules'), { recursive: true });
    const install = ['install', '--global', '--prefix', prefix, ...offline(), gitUrl];
    expect(() => run(directory, 'npm', ...install)).toThrow(`npm pack '${gitUrl}#`);
    expect(readdirSync(join(prefix, 'lib/node_modules'))).toEqual([]);
  });
});
