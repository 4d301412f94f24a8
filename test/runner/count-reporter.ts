import { relative } from 'node:path';
import type { Reporter, TestCase, TestModule } from 'vitest/node';
import { projectDirectory } from '../architecture/project-files.ts';

const maxListed = 20;
const maxMessageLength = 2_000;

/** Lists the failed tests, and then prints `N passed, N failed, N skipped`, which CI reads. */
export default class CountReporter implements Reporter {
  /** Vitest prints the errors only when the run ends, which can be an hour later. */
  onTestCaseResult(test: TestCase): void {
    for (const { message, stacks } of test.result().errors ?? []) {
      const places = (stacks ?? []).slice(0, 3).map(({ file, line }) => `\n  at ${file}:${line}`);
      const text = `${message.slice(0, maxMessageLength)}${places.join('')}`;
      process.stdout.write(`Error in "${test.fullName}": ${text}\n`);
    }
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    const count = { passed: 0, failed: unhandledErrors.length, skipped: 0 };
    const failed: string[] = [];
    const skipped: string[] = [];
    for (const module of modules) {
      const file = relative(projectDirectory, module.moduleId);
      if ([module, ...module.children.allSuites()].some((one) => one.errors().length > 0)) {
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
    if (skipped.length <= maxListed) {
      process.stdout.write(skipped.map((name) => `\nskipped: ${name}`).join(''));
    }
    process.stdout.write(failed.map((name) => `\nfailed: ${name}`).join(''));
    process.stdout.write(
      `\n${count.passed} passed, ${count.failed} failed, ${count.skipped} skipped\n`,
    );
  }
}
