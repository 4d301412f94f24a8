import type { Option } from '../../base/config/option.ts';
import type { Command } from '../command.ts';
import { commonFlags } from '../common-flags.ts';

/** Returns a command's own flags and those that every command has. */
export function allFlags(flags: Command['flags']): Readonly<Record<string, Option>> {
  return { ...flags, ...commonFlags };
}

/** Returns `--name`, and `-n` if it exists. Former flag names are not offered. */
export function spellings(name: string, option: Option): readonly string[] {
  return [...(option.short === undefined ? [] : [`-${option.short}`]), `--${name}`];
}

/** The first words of all commands, and `help`. */
export function topLevelCommands(commands: readonly Command[]): readonly string[] {
  return [...new Set(commands.map(({ words }) => words[0] ?? '')), 'help'];
}
