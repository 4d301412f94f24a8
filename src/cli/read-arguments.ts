import type { CommandLine } from '../base/config/load-config.ts';
import type { Option } from '../base/config/option.ts';
import type { RawOption } from '../base/config/raw-values.ts';
import { didYouMean } from '../base/config/suggest.ts';
import { deprecationWarning } from '../base/config/variables.ts';
import { truncateText } from '../base/errors/sanitize.ts';

/** A parsed command line, with its positional arguments. */
export interface ReadArguments extends CommandLine {
  readonly positionals: readonly string[];
}

interface Flag {
  readonly name: string;
  readonly option: Option;
}

/**
 * Parses `--flag value`, `--flag=value`, `-f value`, `-fvalue`, `-f=value` and switches. Unlike
 * common parsers, it keeps values as strings (the name `007` must not become 7), and it reports all
 * problems instead of only the first.
 */
export function readArguments(
  args: readonly string[],
  flags: Readonly<Record<string, Option>>,
): ReadArguments {
  const known = spellingsOf(flags);
  const given: RawOption[] = [];
  const problems: string[] = [];
  const warnings: string[] = [];
  const positionals: string[] = [];
  for (let index = 0; index < args.length; index += 1) {
    const argument = args[index] ?? '';
    if (argument === '--') {
      positionals.push(...args.slice(index + 1));
      break;
    }
    if (!argument.startsWith('-') || argument === '-') {
      positionals.push(argument);
      continue;
    }
    const { spelling, inline } = split(argument);
    // kubectl's -n is our cluster size, which is a number.
    const meansNamespace =
      spelling === '-n' && 'namespace' in flags && /^[a-z]/.test(inline ?? args[index + 1] ?? '');
    const flag = meansNamespace ? undefined : known.get(spelling);
    if (flag === undefined) {
      problems.push(
        meansNamespace
          ? '-n does not select a Kubernetes namespace. For that, pass --namespace.'
          : `${truncateText(spelling, 80)} is not a flag of this command.${didYouMean(spelling, known.keys())}`,
      );
      // Skip the unknown flag's value, so that it is not parsed as a positional argument.
      if (inline === undefined && isValue(args[index + 1], known)) index += 1;
      continue;
    }
    const { option, name } = flag;
    if (spelling.startsWith('--') && spelling !== `--${name}`) {
      warnings.push(deprecationWarning(spelling, `--${name}`));
    }
    let text = inline ?? (option.kind.placeholder === null ? 'true' : undefined);
    const { word } = option.kind;
    if (inline === undefined && word !== undefined && args[index + 1] === word) index += 1;
    if (text === undefined && isValue(args[index + 1], known)) {
      index += 1;
      text = args[index];
    }
    if (text === undefined || text === '')
      problems.push(`${spelling} needs a value: ${option.kind.allowed}.`);
    else given.push({ option: name, origin: spelling, text });
  }
  return { given, problems, warnings, positionals };
}

/** Adds the missing second dash to `-name` and `-name=value` of known flags. */
export function withTwoDashes(
  args: readonly string[],
  flags: Readonly<Record<string, Option>>,
): readonly string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  return args.map((argument, index) => {
    const [, name = ''] = /^-([a-z][a-z-]+)(=.*)?$/s.exec(argument) ?? [];
    return index < end && name in flags ? `-${argument}` : argument;
  });
}

/**
 * A value may begin with dashes (`--etcd-extra-args --metrics=basic`), unless it is one of our
 * flags.
 */
function isValue(next: string | undefined, known: ReadonlyMap<string, Flag>): next is string {
  return (
    next !== undefined &&
    next !== '--' &&
    !(next.startsWith('-') && known.has(split(next).spelling))
  );
}

function split(argument: string): { readonly spelling: string; readonly inline?: string } {
  const parts = /^(--[^=]*|-[^-=])(=?)(.*)$/s.exec(argument);
  const [, spelling = argument, equals = '', rest = ''] = parts ?? [];
  return equals === '' && rest === '' ? { spelling } : { spelling, inline: rest };
}

function spellingsOf(flags: Readonly<Record<string, Option>>): ReadonlyMap<string, Flag> {
  const known = new Map<string, Flag>();
  for (const [name, option] of Object.entries(flags)) {
    const flag = { name, option };
    known.set(`--${name}`, flag);
    for (const old of option.formerly ?? []) known.set(`--${old}`, flag);
    if (option.short !== undefined) known.set(`-${option.short}`, flag);
  }
  return known;
}
