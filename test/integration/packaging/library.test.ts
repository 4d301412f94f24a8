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
  const folder = mkdtempSync(join(tmpdir(), 'e2d-library-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const pack = ['pack', '--silent', '--pack-destination', folder];
  execFileSync('npm', pack, { cwd: copyProject(folder), stdio: 'pipe' });
  const packages = join(folder, 'node_modules');
  mkdirSync(join(packages, 'e2d'), { recursive: true });
  const archive = readdirSync(folder).find((name) => name.endsWith('.tgz')) ?? '';
  const into = ['--strip-components=1', '-C', join(packages, 'e2d')];
  execFileSync('tar', ['-xzf', join(folder, archive), ...into]);
  for (const name of ['@grpc', '@types', 'cockatiel', 'etcd3', 'rxjs', 'undici-types']) {
    symlinkSync(join(project, 'node_modules', name), join(packages, name));
  }
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(folder, 'app.ts'), application);
  const flags = ['--strict', '--module', 'nodenext', '--target', 'es2022', '--types', 'node'];
  const tsc = join(project, 'node_modules/.bin/tsc');
  const compiled = spawnSync(tsc, [...flags, 'app.ts'], { cwd: folder, encoding: 'utf8' });
  expect(compiled.stdout).toBe('');
  const run = execFileSync(process.execPath, ['app.js'], { cwd: folder, encoding: 'utf8' });
  expect(run).toBe('id,name\n');
});
