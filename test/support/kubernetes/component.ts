import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isRunning, killAndWait } from '../../../src/tools/playground/processes.ts';
import { minimalEnvironment } from '../isolation.ts';
import { waitUntil } from '../wait-until.ts';
import { kubernetesBinary } from './binaries.ts';

type Name = 'kube-apiserver' | 'kube-controller-manager';

/** One process of the control plane. Its output goes to `NAME.log` in the directory. */
export class Component {
  readonly #name: Name;
  readonly #directory: string;
  readonly #logFile: string;
  readonly #args: readonly string[];
  #child: ChildProcess | null = null;
  readonly #killNow = (): void => void this.#child?.kill('SIGKILL');

  constructor(name: Name, directory: string, args: readonly string[]) {
    this.#name = name;
    this.#directory = directory;
    this.#logFile = join(directory, `${name}.log`);
    this.#args = args;
  }

  /** Null unless it is running. */
  get pid(): number | null {
    const pid = this.#child?.pid;
    return pid !== undefined && isRunning(pid) ? pid : null;
  }

  /**
   * Starts the process, and waits until `isReady`. Kubernetes exits if a startup step exceeds a
   * fixed timeout, so the process is restarted until then, as the kubelet would do.
   */
  async start(isReady: () => Promise<boolean>): Promise<void> {
    await waitUntil(
      () => {
        if (this.pid === null) this.#spawn();
        return isReady();
      },
      { what: `${this.#name} is ready`, withinMs: 120_000, explain: () => this.explain() },
    );
  }

  async stop(): Promise<void> {
    const { pid } = this;
    if (pid !== null) await killAndWait(pid, 60_000);
    process.off('exit', this.#killNow);
  }

  explain(): string {
    const lines = this.#child === null ? [] : readFileSync(this.#logFile, 'utf8').split('\n');
    const last = lines.slice(-15).map((line) => line.slice(0, 400));
    return [`--- ${this.#name}: ${this.pid ?? 'not running'}`, ...last].join('\n');
  }

  #spawn(): void {
    const log = openSync(this.#logFile, 'a');
    // One thread and less garbage collection save CPU time.
    const env = { ...minimalEnvironment(this.#directory), GOMAXPROCS: '1', GOGC: '300' };
    this.#child = spawn(kubernetesBinary(this.#name), this.#args, {
      cwd: this.#directory,
      stdio: ['ignore', log, log],
      env,
    });
    closeSync(log);
    process.off('exit', this.#killNow).on('exit', this.#killNow);
  }
}
