import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const project = resolve(import.meta.dirname, '../../..');

test('the package installs offline into an empty directory, and runs', () => {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-npm-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const builder = [join(project, 'src/packaging/npm.ts'), directory];
  execFileSync(join(project, 'node_modules/.bin/tsx'), builder, { stdio: 'pipe' });
  const [archive = ''] = readdirSync(directory);
  const installDir = join(directory, 'empty');
  mkdirSync(installDir);
  const options = ['--offline', '--no-audit', '--no-fund', '--prefix', installDir];
  execFileSync('npm', ['install', ...options, join(directory, archive)], { stdio: 'pipe' });
  const e2d = join(installDir, 'node_modules/.bin/e2d');
  const files = readdirSync(join(installDir, 'node_modules/e2d/dist/src/cli'));
  // V8 crashes on a code cache that was built for another CPU architecture.
  const code = files.filter((name) => name.endsWith('.code'));
  expect(code.every((name) => name.endsWith(`.${process.arch}.code`))).toBe(true);
  const call = (...args: string[]) =>
    execFileSync(e2d, args, { cwd: installDir, encoding: 'utf8' });
  expect(call('version')).toMatch(/^e2d \d/);
  // This command loads most of the code.
  expect(call('simulate', '--seed', '7')).toContain('7');
  // An application installs the dependencies of e2db itself.
  const packages = join(installDir, 'node_modules');
  for (const name of ['@grpc', 'etcd3', 'rxjs']) {
    symlinkSync(join(project, 'node_modules', name), join(packages, name));
  }
  const application = "console.log(typeof (await import('e2d/e2db')).open)";
  const run = ['--input-type=module', '--eval', application];
  expect(execFileSync(process.execPath, run, { cwd: installDir, encoding: 'utf8' })).toBe(
    'function\n',
  );
  expect(existsSync(join(packages, 'e2d/dist/e2db/index.d.ts'))).toBe(true);
});

test('the package from npm pack also contains all runtime files', () => {
  const args = ['pack', '--dry-run', '--json', '--ignore-scripts'];
  const [{ files }] = JSON.parse(execFileSync('npm', args, { cwd: project, encoding: 'utf8' }));
  const paths = files.map(({ path }: { path: string }) => path);
  expect(paths).toEqual(
    expect.arrayContaining([
      ...['dist/src/cli/main.js', 'dist/src/cli/main.cjs', 'dist/src/cli/code-cache.cjs'],
      ...['dist/inspect-page/index.html', 'dist/inspect-page/main.js', 'package.json', 'README.md'],
    ]),
  );
});
