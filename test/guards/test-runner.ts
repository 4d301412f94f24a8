import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createVitest, type TestModule, type Vitest } from 'vitest/node';
import { projectDirectory } from '../architecture/project-files.ts';
import { bundleTest } from './bundle.ts';
import type { Guard } from './guard.ts';
import { describeFailure, type Failure, type TestRun } from './verdict.ts';

/** Node.js loads bundles from here directly, and finds the packages that they import. */
const cache = `${projectDirectory}node_modules/.cache`;

/** This only stops a hang, which never counts as a detection. */
const testTimeoutMs = 180_000;

/** Runs bundled tests one file at a time, each in a new process, on one Vitest server. */
export class TestRunner {
  readonly #vitest: Vitest;
  readonly #directory: string;
  #runs = 0;

  private constructor(vitest: Vitest) {
    this.#vitest = vitest;
    mkdirSync(cache, { recursive: true });
    this.#directory = mkdtempSync(`${cache}/e2d-guards-`);
  }

  static async start(): Promise<TestRunner> {
    const vitest = await createVitest('test', {
      root: projectDirectory,
      config: false,
      watch: false,
      cache: false,
      fsModuleCache: false,
      globalSetup: ['test/support/isolation.ts'],
      reporters: [{}],
      server: { deps: { external: [/e2d-guards-/] } },
      testTimeout: testTimeoutMs,
      hookTimeout: testTimeoutMs,
    });
    return new TestRunner(vitest);
  }

  /** Runs the tests whose names contain one of `names`, without the guard if there is one. */
  async run(file: string, names: readonly string[], guard: Guard | null): Promise<TestRun> {
    this.#runs += 1;
    const bundle = `${this.#directory}/${this.#runs}.mjs`;
    const watchdog = setTimeout(() => void this.#killWorker(), (names.length + 1) * testTimeoutMs);
    try {
      await bundleTest(file, guard, bundle);
      const testNamePattern = new RegExp(names.map(escapeRegExp).join('|'));
      const tests = this.#vitest.getRootProject().createSpecification(bundle, { testNamePattern });
      const { unhandledErrors } = await this.#vitest.runTestSpecifications([tests]);
      return resultOf(tests.testModule, unhandledErrors as Failure[]);
    } catch (error) {
      return { broken: [String(error)], passed: [], failures: [], crashes: [] };
    } finally {
      clearTimeout(watchdog);
      rmSync(bundle, { force: true });
    }
  }

  /** An endless loop blocks the worker's own timeout. The second cancellation forces an exit. */
  async #killWorker(): Promise<void> {
    const cancel = () => this.#vitest.cancelCurrentRun('keyboard-input');
    await Promise.all([cancel(), cancel()]);
  }

  async close(): Promise<void> {
    await this.#vitest.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

function resultOf(module: TestModule | undefined, unhandled: readonly Failure[]): TestRun {
  if (module === undefined || ['queued', 'pending'].includes(module.state())) {
    throw new Error('the test process hung or exited');
  }
  const tests = [...module.children.allTests()];
  const outside = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
  return {
    broken: [...outside, ...unhandled].map(describeFailure),
    passed: [...module.children.allTests('passed')].map(({ fullName }) => fullName),
    failures: tests.flatMap((test) => test.result().errors ?? []),
    crashes: tests.flatMap((test) => test.meta().crashes ?? []),
  };
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}
