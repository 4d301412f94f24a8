import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { killAndWait, signal } from '../../src/playground/processes.ts';
import { underLoad } from './deadline-under-load.ts';
import { waitUntil } from './wait-until.ts';

const script = join(import.meta.dirname, 'booted-machine.sh');

/** The reason why no machine can be booted here; null where one can. */
export function obstacleToBoot(): string | null {
  if (process.geteuid?.() !== 0) return 'it takes root';
  if (!existsSync('/lib/systemd/systemd')) return 'systemd is not there';
  const mayMount = ['--mount', '--cgroup', 'mount', '-t', 'cgroup2', 'cgroup2', '/mnt'];
  return spawnSync('unshare', mayMount).status === 0 ? null : 'control groups cannot be mounted';
}

/** A machine with a systemd of its own, and the programs of this one. What it writes is lost. */
export class BootedMachine {
  readonly #folder = mkdtempSync(join(tmpdir(), 'e2d-booted-'));
  readonly #shell = spawn('unshare', ['--mount', 'bash', script, this.#folder], {
    stdio: 'ignore',
  });
  readonly #endNow = (): void => signal(this.#pid(), 'SIGKILL');

  static async boot(): Promise<BootedMachine> {
    const machine = new BootedMachine();
    process.on('exit', machine.#endNow);
    await machine.#isUp();
    return machine;
  }

  /** Restarts it in order. What was written there stays, but for `/run` and `/tmp`. */
  async reboot(): Promise<void> {
    const before = this.#pid();
    await this.run('systemctl --no-block reboot');
    const isNew = () => this.#pid() !== before;
    await waitUntil(isNew, { what: 'the machine boots again', withinMs: 90_000 });
    await this.#isUp();
  }

  /** Runs lines of a shell there, and returns what they print; rejects where they fail. */
  run(lines: string, input = ''): Promise<string> {
    const into = ['--mount', '--pid', '--net', '--uts', '--ipc', '--cgroup', '--root', '--wd'];
    const args = [`--target=${this.#pid()}`, ...into, 'bash', '-euc', lines];
    return new Promise((done, fail) => {
      const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
      const options = { timeout: underLoad(120_000), env };
      // A process group reaches through namespaces: without one of their own, lines that signal
      // process 0 would stop or end all tests.
      const child = execFile('setsid', ['nsenter', ...args], options, (problem, stdout, stderr) => {
        if (problem === null) done(stdout.trim());
        else fail(new Error(`${lines}: ${problem.message}\n${stdout}${stderr}`));
      });
      // Whoever ends without reading it says by the exit code whether that is a failure.
      child.stdin?.on('error', () => undefined).end(input);
    });
  }

  /** Copies a file there. */
  async copy(from: string, to: string): Promise<void> {
    await this.run(`base64 --decode > ${to}`, readFileSync(from).toString('base64'));
  }

  /** Copies parts of a folder there. The machine has a `/tmp` of its own, and sees none of ours. */
  async copyParts(from: string, parts: readonly string[], to: string): Promise<void> {
    const packed = execFileSync('tar', ['-cz', '-C', from, ...parts], { maxBuffer: 2 ** 28 });
    await this.run(`mkdir -p ${to}; base64 --decode | tar -xz -C ${to}`, packed.toString('base64'));
  }

  async end(): Promise<void> {
    const over = new Promise((done) => this.#shell.once('exit', done));
    process.off('exit', this.#endNow);
    await killAndWait(this.#pid());
    await over;
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #isUp(): Promise<void> {
    await waitUntil(() => this.run('systemctl is-system-running').catch(() => null), {
      what: 'systemd runs',
      withinMs: 60_000,
    });
  }

  #pid(): number {
    return Number(readFileSync(join(this.#folder, 'pid'), 'utf8'));
  }
}
