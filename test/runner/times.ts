import { mkdirSync, writeFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';

export interface FileTime {
  readonly project: string;
  readonly file: string;
  /** Without the wait for a slot. */
  readonly wallSeconds: number;
  /** Includes the processes that the file started. */
  readonly cpuSeconds: number;
}

const directory = new URL('../../coverage/test-times/', import.meta.url);
const maxListed = 15;

/** Writes each file's times to `coverage/test-times/`, and prints the largest and the totals. */
export function timesReporter(times: FileTime[]): Reporter {
  return {
    onTestRunEnd(modules: readonly TestModule[]) {
      const files = times.splice(0).sort((a, b) => b.cpuSeconds - a.cpuSeconds);
      const lines = ['', heading, ...files.slice(0, maxListed).map(fileRow), ''];
      mkdirSync(directory, { recursive: true });
      for (const name of new Set(files.map(({ project }) => project))) {
        const own = files.filter(({ project }) => project === name);
        const table = [heading, ...own.map(fileRow), ''].join('\n');
        writeFileSync(new URL(`${name}.txt`, directory), table);
        const tests = modules
          .filter(({ project }) => project.name === name)
          .flatMap(({ children }) => [...children.allTests()]);
        lines.push(row(own, `${name} (files: ${own.length}, tests: ${tests.length})`));
      }
      process.stdout.write(`${lines.join('\n')}\n`);
    },
  };
}

const heading = '  wall s   CPU s';

const fileRow = (time: FileTime) => row([time], time.file);

function row(times: readonly FileTime[], label: string): string {
  const total = (kind: 'wallSeconds' | 'cpuSeconds') =>
    times
      .reduce((sum, time) => sum + time[kind], 0)
      .toFixed(1)
      .padStart(8);
  return `${total('wallSeconds')}${total('cpuSeconds')}  ${label}`;
}
