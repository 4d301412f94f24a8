import type { Command } from './command.ts';
import type { ReadArguments } from './read-arguments.ts';

const encryption = 'snapshot-encryption-key-file';
const decryption = 'snapshot-decryption-key-file';

/**
 * Handles a repeated `--snapshot-encryption-key-file`. A command that only reads backups uses all
 * the keys. A command that also encrypts refuses, because only one key can do that.
 */
export function withRepeatedKeys(read: ReadArguments, { flags }: Command): ReadArguments {
  const last = read.given.findLast(({ option }) => option === encryption);
  const others = read.given.filter((one) => one.option === encryption && one.text !== last?.text);
  if (others.length === 0) return read;
  if ('snapshot-encryption' in flags) {
    const problem =
      `--${encryption} is given more than once, but only one key can encrypt. ` +
      `Pass the others with --${decryption}.`;
    return { ...read, problems: [...read.problems, problem] };
  }
  const given = read.given.map((one) =>
    others.includes(one) ? { ...one, option: decryption } : one,
  );
  return { ...read, given };
}
