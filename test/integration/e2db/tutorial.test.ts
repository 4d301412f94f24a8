import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { projectDirectory, readProjectFile } from '../../architecture/project-files.ts';
import { oneEtcd } from '../../support/one-etcd.ts';

const { url } = oneEtcd();

const page = 'docs/e2db/tutorial.md';
const blocks = [...readProjectFile(page).matchAll(/^```ts\n([\s\S]*?)^```/gm)];
const program = blocks.map(([, code = '']) => code).join('\n');

test('the tutorial runs and prints what its comments say', () => {
  // The project's dependencies can be resolved from this directory.
  const directory = join(projectDirectory, 'dist', `tutorial-${process.pid}`);
  mkdirSync(directory, { recursive: true });
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'tutorial.ts');
  const library = join(projectDirectory, 'src/e2db/index.ts');
  const localProgram = program
    .replaceAll('e2d/e2db', library)
    .replaceAll('http://127.0.0.1:2379', url());
  writeFileSync(file, localProgram);
  const { stdout, stderr } = spawnSync(process.execPath, ['--import', 'tsx', file], {
    cwd: projectDirectory,
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect(stderr).toBe('');
  const printed = stdout.trimEnd().split('\n');
  const comments = [...program.matchAll(/console\.log\(.*; \/\/ (.*)$/gm)];
  const [, ...expected] = comments.map(([, text = '']) => text);
  // The live query runs concurrently, so its lines are interleaved with the others.
  const isLive = (line: string) => line.startsWith('live:');
  expect(printed.filter((line) => !isLive(line))).toEqual(expected);
  expect(printed.find(isLive)).toBe('live: 0');
  expect(printed.filter(isLive).length).toBeGreaterThan(1);
});
