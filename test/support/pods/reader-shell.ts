import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../architecture/project-files.ts';
import { printed } from '../printed-blocks.ts';
import { type Result, run, tryRun } from './commands.ts';
import type { Namespace } from './namespace.ts';

/**
 * The shell of somebody who follows the Helm pages: it runs their blocks as printed, in one
 * directory and one namespace.
 */
export class ReaderShell {
  /** The locations of the blocks that have run, in order. */
  readonly history: string[] = [];
  readonly #namespace: Namespace;
  readonly #placeholders: Readonly<Record<string, string>>;

  /** `placeholders` maps the words in capitals, such as `BUCKET`, to their values. */
  constructor(namespace: Namespace, placeholders: Readonly<Record<string, string>>) {
    this.#namespace = namespace;
    this.#placeholders = { ...placeholders, NAMESPACE: namespace.name };
    symlinkSync(join(projectDirectory, 'docs'), this.path('docs'));
  }

  path(file: string): string {
    return join(this.#namespace.directory, file);
  }

  /** Runs the block at a location, and returns its output. Throws if any command fails. */
  async follow(location: string, more: Readonly<Record<string, string>> = {}): Promise<string> {
    this.history.push(location);
    const script = this.#fillIn(location, more);
    return run(this.#bash(script), { cwd: this.#namespace.directory }).catch(async (cause) => {
      throw new Error(`${location} failed.\n${await this.#namespace.explain()}`, { cause });
    });
  }

  /** Runs a block as a terminal does, which continues after a failed command. */
  paste(location: string): Promise<Result> {
    return this.type(`set +e\n${this.#fillIn(location)}`);
  }

  /** Runs commands that no page has, such as a mistake. */
  type(script: string): Promise<Result> {
    return tryRun(this.#bash(script), { cwd: this.#namespace.directory });
  }

  #fillIn(location: string, more: Readonly<Record<string, string>> = {}): string {
    const placeholders = { ...this.#placeholders, ...more };
    // The indentation of a list item is not part of what a reader copies.
    const indent = /^ */.exec(printed(location))?.[0] ?? '';
    const lines = printed(location).replaceAll(new RegExp(`^${indent}`, 'gm'), '');
    // The pages name a released chart. This is what building.md says to use in a clone.
    return lines
      .replaceAll(/oci:\S+ --version VERSION/g, 'docs/deploy/helm/e2d')
      .replaceAll('helm install ', '$&--set image.repository=REGISTRY/e2d,image.tag=VERSION ')
      .replaceAll(/\b[A-Z]+\b/g, (word) => placeholders[word] ?? word);
  }

  #bash(script: string): string[] {
    const { name } = this.#namespace;
    // The defaults would add ten seconds to each restart, and reserve CPUs of the shared nodes.
    const quick = '--set minReadySeconds=0,resources.requests.cpu=10m --timeout 10m';
    const tools = [
      `kubectl() { command kubectl --namespace ${name} "$@"; }`,
      `helm() { command helm --namespace ${name} "$@" ${quick}; }`,
      `e2d() { "$0/node_modules/.bin/tsx" "$0/src/cli/main.ts" "$@"; }`,
    ];
    return ['bash', '-euo', 'pipefail', '-c', [...tools, script].join('\n'), projectDirectory];
  }
}
