import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { killAllIn, processesIn } from '../../../src/playground/processes.ts';
import { minimalEnvironment } from '../../support/isolation.ts';
import { LoopbackBlock } from '../../support/loopback.ts';

const project = resolve(import.meta.dirname, '../../..');
/** All that the file asks of a machine. */
const needed = ['sh', 'mkdir', 'tail', 'tar', 'gzip', 'sync', 'mv', 'rm'];

function build(file: string): void {
  const builder = [join(project, 'src/packaging/binary.ts'), file];
  execFileSync(join(project, 'node_modules/.bin/tsx'), builder, { stdio: 'pipe' });
}

test('one file has the same bytes whenever it is built, and lists its engines', () => {
  const folder = mkdtempSync(join(tmpdir(), 'e2d-binary-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const sums = ['a', 'b'].map((name) => {
    const file = join(folder, name);
    execFileSync(process.execPath, [join(project, 'build.js')]);
    build(file);
    return readFileSync(`${file}.sha256`, 'utf8').slice(0, 64);
  });
  expect(sums[0]).toBe(sums[1]);
  const { components } = JSON.parse(readFileSync(join(folder, 'a.cdx.json'), 'utf8'));
  const node = { name: 'node', version: process.versions.node };
  expect(components.slice(-2)).toMatchObject([
    node,
    { name: 'etcd', version: expect.stringMatching(/^3\./) },
  ]);
});

test('one file runs a node where there is neither Node.js nor etcd', () => {
  const folder = mkdtempSync(join(tmpdir(), 'e2d-binary-'));
  onTestFinished(() => {
    killAllIn(folder);
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  const file = join(folder, 'e2d');
  build(file);
  execFileSync('sha256sum', ['--check', 'e2d.sha256'], { cwd: folder, stdio: 'pipe' });
  const programs = join(folder, 'bin');
  mkdirSync(programs);
  for (const name of needed) {
    const path = execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).trim();
    symlinkSync(path, join(programs, name));
  }
  const options = {
    env: { ...minimalEnvironment(folder), PATH: programs, STATE_DIRECTORY: folder },
    encoding: 'utf8',
  } as const;
  const data = ['--data-dir', join(folder, 'data')];
  const host = new LoopbackBlock().next();
  const node = spawn(file, ['run', '--host', host, ...data], { ...options, stdio: 'ignore' });
  onTestFinished(() => void node.kill('SIGKILL'));
  // A first start, beside another one.
  const until = ['--wait', '--timeout', '60s'];
  expect(execFileSync(file, ['status', ...until, ...data], options)).toContain('healthy (1 of 1');
  const [etcd] = processesIn(folder, 'etcd');
  expect(readlinkSync(`/proc/${etcd}/exe`)).toContain(`${folder}/.cache/e2d-`);
});
