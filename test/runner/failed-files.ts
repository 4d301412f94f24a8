import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { z } from 'zod';

/** These choose the tools, the etcd and the inputs of a run, so a repetition needs them too. */
const runSetting =
  /^(PATH|E2D_BIN|E2D_ETCD_BIN_DIR|FUZZ_SEED|TEST_(FAULTS_NODE|NODE|LONG|PROPERTY_SEED|CHROMIUM))$/;
const settingsSchema = z.record(z.string(), z.string());

/** Each failed file has its own record, because CI runs several tiers at once. */
const directoryOf = (root: string) => join(root, 'coverage/failed-tests');

export interface FailedRun {
  readonly files: readonly string[];
  /** The environment variables that the run was started with. */
  readonly settings: Readonly<Record<string, string>>;
}

/** Returns the test files that have not passed since they failed, grouped by their settings. */
export function readFailedRuns(root: string): readonly FailedRun[] {
  const directory = directoryOf(root);
  const runs = new Map<string, string[]>();
  for (const name of existsSync(directory) ? readdirSync(directory) : []) {
    const file = decodeURIComponent(basename(name, '.json'));
    if (!existsSync(join(root, file))) continue;
    const settings = readFileSync(join(directory, name), 'utf8');
    runs.set(settings, [...(runs.get(settings) ?? []), file]);
  }
  return [...runs].map(([text, files]) => ({
    files,
    settings: settingsSchema.parse(JSON.parse(text)),
  }));
}

/** Records each failed file for `npm run test:failed`, until all of it passes. */
export default class FailedFilesReporter implements Reporter {
  /** Vitest creates reporters before the global setup replaces the environment. */
  readonly #settings = Object.entries(process.env).filter(([name]) => runSetting.test(name));
  #directory = '';
  #runsWholeFiles = true;

  onInit({ config }: Vitest): void {
    this.#directory = directoryOf(config.root);
    this.#runsWholeFiles = config.testNamePattern === undefined;
  }

  onTestModuleEnd(module: TestModule): void {
    if (module.state() === 'failed') this.#record(module);
    if (module.state() === 'passed' && this.#runsWholeFiles) {
      rmSync(this.#pathOf(module), { force: true });
    }
  }

  /** A file never ends if its process dies. */
  onTestRunEnd(modules: readonly TestModule[], _: unknown, reason: string): void {
    if (reason === 'interrupted') return;
    for (const module of modules) {
      if (['queued', 'pending'].includes(module.state())) this.#record(module);
    }
  }

  #record(module: TestModule): void {
    const temporary = join(this.#directory, `${process.pid}.tmp`);
    mkdirSync(this.#directory, { recursive: true });
    writeFileSync(temporary, JSON.stringify(Object.fromEntries(this.#settings.toSorted())));
    renameSync(temporary, this.#pathOf(module));
  }

  #pathOf({ relativeModuleId }: TestModule): string {
    return join(this.#directory, `${encodeURIComponent(relativeModuleId)}.json`);
  }
}
