import { shellQuote } from '../../../machines/shell-quote.ts';
import type { Invocation } from '../command.ts';

/**
 * Returns the current command line with extra flags, for the operator to copy. Secrets are replaced
 * with `...`. The options in `without` are left out.
 */
export function commandLineWith(
  extraFlags: string,
  { command, flags, args }: Pick<Invocation, 'command' | 'flags' | 'args'>,
  without: readonly string[] = [],
): string {
  const given = flags.given
    .filter(({ option, isImplied }) => !isImplied && !without.includes(option))
    .filter(({ option }) => !extraFlags.split(' ').includes(`--${option}`))
    .map(({ option, text }) => {
      const { kind, secret } = command.flags[option] ?? {};
      if (kind?.placeholder === null)
        return text === 'true' ? `--${option}` : `--${option}=${text}`;
      return `--${option} ${secret ? '...' : shellQuote(text)}`;
    });
  return ['e2d', ...command.words, ...args.map(shellQuote), ...given, extraFlags].join(' ');
}
