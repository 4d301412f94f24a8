import { mkdirSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';
import { projectDirectory } from '../architecture/project-files.ts';

const timesDirectory = `${projectDirectory}coverage/test-times`;
const maxListed = 20;

/**
 * Prints the slowest files and then `N passed, N failed, N skipped`, which CI reads. Writes each
 * file's duration in milliseconds to `coverage/test-times/`, in one file per project.
 */
export default class CountReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    const count = { passed: 0, failed: unhandledErrors.length, skipped: 0 };
    const failed: string[] = [];
    const skipped: string[] = [];
    for (const module of modules) {
      const file = relative(projectDirectory, module.moduleId);
      if (module.errors().length > 0) {
        count.failed += 1;
        failed.push(file);
      }
      for (const test of module.children.allTests()) {
        const { state } = test.result();
        if (state !== 'pending') count[state] += 1;
        if (state === 'failed') failed.push(`${file}: ${test.fullName}`);
        if (state === 'skipped') skipped.push(`${file}: ${test.fullName}`);
      }
    }
    reportTimes(modules);
    if (skipped.length <= maxListed) {
      process.stdout.write(skipped.map((name) => `\nskipped: ${name}`).join(''));
    }
    process.stdout.write(failed.map((name) => `\nfailed: ${name}`).join(''));
    process.stdout.write(
      `\n${count.passed} passed, ${count.failed} failed, ${count.skipped} skipped\n`,
    );
  }
}

function reportTimes(modules: readonly TestModule[]): void {
  const times = modules
    .map((module) => ({
      file: relative(projectDirectory, module.moduleId),
      ms: Math.round(module.diagnostic().duration),
    }))
    .sort((a, b) => b.ms - a.ms);
  if (times.length <= maxListed) return;
  mkdirSync(timesDirectory, { recursive: true });
  const [project = 'none'] = modules.map((module) => module.project.name);
  writeFileSync(`${timesDirectory}/${project}.json`, `${JSON.stringify(times, null, 2)}\n`);
  const lines = times
    .slice(0, maxListed)
    .map(({ file, ms }) => `${(ms / 1000).toFixed(1).padStart(7)} s  ${file}`);
  process.stdout.write(`\nThe slowest of ${times.length} files:\n${lines.join('\n')}\n`);
}
