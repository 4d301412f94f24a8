import { existsSync } from 'node:fs';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { runBinary } from '../../etcd/binaries/run-binary.ts';

/** systemd kills a unit that does not stop well before this timeout. */
const timeoutMs = 180_000;

/** Checks whether this machine uses systemd. */
export function hasSystemd(): boolean {
  return existsSync('/run/systemd/system');
}

/** Runs systemctl and returns its output. Throws `E2D_ADOPT_SYSTEMD` with systemctl's message. */
export async function systemctl(args: readonly string[], signal: AbortSignal): Promise<string> {
  // Use a new session, because Ctrl-C reaches the whole terminal and would interrupt systemctl.
  const run = { args: ['--wait', 'systemctl', ...args], env: process.env, signal, timeoutMs };
  const output = await runBinary('setsid', run).catch((cause) => {
    signal.throwIfAborted();
    throw new E2dError(`"systemctl ${args.join(' ')}" failed: ${textOf(cause)}`, {
      code: 'E2D_ADOPT_SYSTEMD',
      remedy: 'Fix that systemd error, and run this command again as root.',
      cause,
    });
  });
  return output.trim();
}

/** Returns a property of a unit, or an empty string if the unit does not exist. */
export function propertyOf(unit: string, name: string, signal: AbortSignal): Promise<string> {
  return systemctl(['show', '--value', '--property', name, unit], signal);
}
