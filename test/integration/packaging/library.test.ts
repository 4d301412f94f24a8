import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { copyProject } from './project-copy.ts';

const project = resolve(import.meta.dirname, '../../..');

const application = `import { open, serial, table, text } from 'e2d/e2db';
const people = table({ id: serial(), name: text() });
export async function nameOfFirst(etcd: string): Promise<string | undefined> {
  const db = await open({ etcd, namespace: 'app', tables: { people } });
  return (await db.people.get(1))?.name;
}
console.log(Object.keys(people.columns).join());
`;

test('an application can import e2db and its types from the package', () => {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-library-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const pack = ['pack', '--silent', '--pack-destination', directory];
  execFileSync('npm', pack, { cwd: copyProject(directory), stdio: 'pipe' });
  const packages = join(directory, 'node_modules');
  mkdirSync(join(packages, 'e2d'), { recursive: true });
  const archive = readdirSync(directory).find((name) => name.endsWith('.tgz')) ?? '';
  const into = ['--strip-components=1', '-C', join(packages, 'e2d')];
  execFileSync('tar', ['-xzf', join(directory, archive), ...into]);
  for (const name of ['@grpc', '@types', 'cockatiel', 'etcd3', 'rxjs', 'undici-types']) {
    symlinkSync(join(project, 'node_modules', name), join(packages, name));
  }
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(directory, 'app.ts'), application);
  const flags = ['--strict', '--module', 'nodenext', '--target', 'es2022', '--types', 'node'];
  const tsc = join(project, 'node_modules/.bin/tsc');
  const compiled = spawnSync(tsc, [...flags, 'app.ts'], { cwd: directory, encoding: 'utf8' });
  expect(compiled.stdout).toBe('');
  const run = execFileSync(process.execPath, ['app.js'], { cwd: directory, encoding: 'utf8' });
  expect(run).toBe('id,name\n');
});
