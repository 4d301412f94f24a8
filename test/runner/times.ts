import { mkdirSync, writeFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';

interface FileTime {
  readonly wallSeconds: number;
  /** Includes the processes that the file started. */
  readonly cpuSeconds: number;
}

declare module 'vitest' {
  interface TaskMeta {
    /** Set by `measure-file.ts`, unless the file was skipped or did not finish. */
    time?: FileTime;
  }
}

const directory = new URL('../../coverage/test-times/', import.meta.url);
const maxListed = 15;
const heading = '  wall s   CPU s';

/** Writes each file's times to `coverage/test-times/`, and prints the largest and the totals. */
export default class TimesReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules.toSorted((a, b) => total([b], 'cpuSeconds') - total([a], 'cpuSeconds'));
    const lines = ['', heading, ...files.slice(0, maxListed).map(fileRow), ''];
    mkdirSync(directory, { recursive: true });
    for (const name of new Set(files.map(({ project }) => project.name))) {
      const own = files.filter(({ project }) => project.name === name);
      const table = [heading, ...own.map(fileRow), ''].join('\n');
      writeFileSync(new URL(`${name}.txt`, directory), table);
      const tests = own.flatMap(({ children }) => [...children.allTests()]);
      lines.push(row(own, `${name} (files: ${own.length}, tests: ${tests.length})`));
    }
    process.stdout.write(`${lines.join('\n')}\n`);
  }
}

function total(files: readonly TestModule[], kind: keyof FileTime): number {
  return files.reduce((sum, file) => sum + (file.meta().time?.[kind] ?? 0), 0);
}

const fileRow = (file: TestModule) => row([file], file.relativeModuleId);

function row(files: readonly TestModule[], label: string): string {
  const cell = (kind: keyof FileTime) => total(files, kind).toFixed(1).padStart(8);
  return `${cell('wallSeconds')}${cell('cpuSeconds')}  ${label}`;
}
