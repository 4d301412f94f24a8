import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { killAndWait, signal } from '../../src/tools/playground/processes.ts';
import { underLoad } from './deadline-under-load.ts';
import { waitUntil } from './wait-until.ts';

const script = join(import.meta.dirname, 'booted-machine.sh');

/** Returns why a machine cannot be booted here, or null if it can. */
export function bootBlocker(): string | null {
  if (process.geteuid?.() !== 0) return 'it takes root';
  if (!existsSync('/lib/systemd/systemd')) return 'systemd is not there';
  const mountProbeArgs = ['--mount', '--cgroup', 'mount', '-t', 'cgroup2', 'cgroup2', '/mnt'];
  return spawnSync('unshare', mountProbeArgs).status === 0
    ? null
    : 'control groups cannot be mounted';
}

/** A machine with its own systemd and this host's binaries. Its writes are discarded at the end. */
export class BootedMachine {
  readonly #directory = mkdtempSync(join(tmpdir(), 'e2d-booted-'));
  readonly #shell = spawn('unshare', ['--mount', 'bash', script, this.#directory], {
    stdio: 'ignore',
  });
  readonly #killNow = (): void => signal(this.#pid(), 'SIGKILL');

  static async boot(): Promise<BootedMachine> {
    const machine = new BootedMachine();
    process.on('exit', machine.#killNow);
    await machine.#waitUntilUp();
    return machine;
  }

  /** Reboots cleanly. Files are kept, except in `/run` and `/tmp`. */
  async reboot(): Promise<void> {
    const before = this.#pid();
    await this.run('systemctl --no-block reboot');
    const hasRebooted = () => this.#pid() !== before;
    await waitUntil(hasRebooted, { what: 'the machine boots again', withinMs: 90_000 });
    await this.#waitUntilUp();
  }

  /** Runs a shell script on the machine and returns its output. Rejects if it fails. */
  run(lines: string, input: string | Buffer = ''): Promise<string> {
    const namespaceFlags = [
      '--mount',
      '--pid',
      '--net',
      '--uts',
      '--ipc',
      '--cgroup',
      '--root',
      '--wd',
    ];
    const args = [`--target=${this.#pid()}`, ...namespaceFlags, 'bash', '-euc', lines];
    return new Promise((done, fail) => {
      const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
      const options = { timeout: underLoad(120_000), env };
      // Process groups span namespaces. Without its own group, a script that signals process 0
      // would stop or kill all tests.
      const child = execFile('setsid', ['nsenter', ...args], options, (error, stdout, stderr) => {
        if (error === null) done(stdout.trim());
        else fail(new Error(`${lines}: ${error.message}\n${stdout}${stderr}`));
      });
      // If the script exits without reading its input, the exit code decides whether it failed.
      child.stdin?.on('error', () => undefined).end(input);
    });
  }

  /** Copies a file to the machine. */
  async copy(from: string, to: string): Promise<void> {
    await this.run(`cat > ${to}`, readFileSync(from));
  }

  /** Copies parts of a directory to the machine, which has its own `/tmp` and cannot see ours. */
  async copyParts(from: string, parts: readonly string[], to: string): Promise<void> {
    // A release that was built earlier has hundreds of megabytes.
    const excluded = ['*.map', 'dist/release', 'dist/rehearsal', 'dist/src/cli-tuned'].map(
      (one) => `--exclude=${one}`,
    );
    const packed = execFileSync('tar', ['-c', ...excluded, '-C', from, ...parts], {
      maxBuffer: 2 ** 28,
    });
    await this.run(`mkdir -p ${to}; tar -x -C ${to}`, packed);
  }

  async end(): Promise<void> {
    const exited = new Promise((done) => this.#shell.once('exit', done));
    process.off('exit', this.#killNow);
    await killAndWait(this.#pid());
    await exited;
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #waitUntilUp(): Promise<void> {
    await waitUntil(() => this.run('systemctl is-system-running').catch(() => null), {
      what: 'systemd runs',
      withinMs: 60_000,
    });
  }

  #pid(): number {
    return Number(readFileSync(join(this.#directory, 'pid'), 'utf8'));
  }
}
