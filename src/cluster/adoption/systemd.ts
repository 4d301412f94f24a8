import { existsSync } from 'node:fs';
import { runBinary } from '../../adapters/etcd/binaries/run-binary.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';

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

/** Escapes free text, as in `Description=`. Each kind of setting has its own escapes. */
export function unitText(text: string): string {
  return sanitize(text).replaceAll('%', '%%');
}

/** Quotes a path for a list such as `ReadWritePaths=`, which cannot hold control characters. */
export function unitPathWord(path: string): string {
  if (/\p{Cc}/u.test(path)) throw new Error(`systemd cannot use the path ${JSON.stringify(path)}.`);
  return `"${escaped(path)}"`;
}

/** Quotes a word in which systemd expands no variables: an `Environment=` entry or a binary. */
export function unitWord(word: string): string {
  if (/^[\w@%+=:,./~$-]+$/.test(word)) return escaped(word);
  const hex = (character: string) => character.charCodeAt(0).toString(16).padStart(4, '0');
  return `"${escaped(word).replace(/\p{Cc}/gu, (character) => `\\u${hex(character)}`)}"`;
}

/** Quotes a command, as in `ExecStart=`. */
export function unitCommand(binary: string, args: readonly string[]): string {
  return [binary, ...args.map((one) => one.replaceAll('$', '$$$$'))].map(unitWord).join(' ');
}

function escaped(text: string): string {
  return text.replaceAll('%', '%%').replace(/["\\]/g, '\\$&');
}
