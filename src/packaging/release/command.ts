import { spawnSync } from 'node:child_process';

interface Options {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** This limit only stops a hang. */
const timeoutMs = 30 * 60_000;

/** Runs a command, and returns its trimmed output. Its messages go to the terminal. */
export function run([binary = '', ...args]: readonly string[], options: Options = {}): string {
  const { status, signal, error, stdout } = spawnSync(binary, args, {
    ...options,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: timeoutMs,
    maxBuffer: 2 ** 26,
  });
  if (status === 0) return stdout.trim();
  if (error !== undefined && 'code' in error && error.code === 'ENOENT') {
    throw new Error(`${binary} is not on the PATH. Install it, and try again.`);
  }
  const cause = error?.message ?? signal ?? `exit code ${status}`;
  throw new Error(`"${[binary, ...args].join(' ')}" failed: ${cause}\n${stdout ?? ''}`.trim());
}
