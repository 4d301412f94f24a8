import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { z } from 'zod';

/** These choose the tools, the etcd and the inputs of a run, so a repetition needs them too. */
export const runSetting =
  /^(PATH|E2D_(BIN|ETCD_BIN_DIR)|FUZZ_SEED|TEST_(FAULTS_NODE|NODE|LONG|SETUPS|PROPERTY_SEED|UNDO_SEEDS|CHROMIUM))$/;

const recordSchema = z.object({ file: z.string(), settings: z.record(z.string(), z.string()) });

/** Each failure has its own record, because CI runs several tiers at once. */
const directoryOf = (root: string) => join(root, 'coverage/failed-tests');

export interface FailedRun {
  readonly files: string[];
  /** The environment variables that the run was started with. */
  readonly settings: Readonly<Record<string, string>>;
}

/** Returns the test files that have not passed since they failed, grouped by their settings. */
export function readFailedRuns(root: string): readonly FailedRun[] {
  const directory = directoryOf(root);
  const names = fs.existsSync(directory) ? fs.readdirSync(directory) : [];
  const runs = new Map<string, FailedRun>();
  for (const name of names.filter((one) => one.endsWith('.json'))) {
    const text = fs.readFileSync(join(directory, name), 'utf8');
    const { file, settings } = recordSchema.parse(JSON.parse(text));
    if (!fs.existsSync(join(root, file))) continue;
    const key = JSON.stringify(settings);
    runs.set(key, { files: [...(runs.get(key)?.files ?? []), file], settings });
  }
  return [...runs.values()];
}

/** Records each failed file for `npm run test:failed`, until it passes with the same settings. */
export default class FailedFilesReporter implements Reporter {
  /** Vitest creates reporters before the global setup replaces the environment. */
  readonly #settings = Object.fromEntries(
    Object.entries(process.env)
      .filter(([name]) => runSetting.test(name))
      .sort(),
  );
  #directory = '';

  onInit({ config }: Vitest): void {
    this.#directory = directoryOf(config.root);
  }

  onTestModuleEnd(module: TestModule): void {
    if (module.state() === 'failed') this.#record(module);
    const hasSkipped = [...module.children.allTests('skipped')].length > 0;
    if (module.state() === 'passed' && !hasSkipped)
      fs.rmSync(this.#pathOf(module), { force: true });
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
    const record = { file: module.relativeModuleId, settings: this.#settings };
    fs.mkdirSync(this.#directory, { recursive: true });
    fs.writeFileSync(temporary, JSON.stringify(record));
    fs.renameSync(temporary, this.#pathOf(module));
  }

  #pathOf({ relativeModuleId }: TestModule): string {
    // npm and npx each extend PATH in their own way, so only the Node.js on it counts.
    const key = JSON.stringify([relativeModuleId, { ...this.#settings, PATH: process.version }]);
    return join(this.#directory, `${createHash('sha256').update(key).digest('hex')}.json`);
  }
}
