import type { Command } from '../cli/command.ts';
import { withDefault } from '../cli/help.ts';
import type { Option } from '../config/option.ts';
import { findOption, optionNames, optionOf } from '../config/options.ts';

/** Generates `e2d(1)` from the `--help` texts. */
export function manPage(commands: readonly Command[], version: string): string {
  const ofNode = optionNames.flatMap((name) => entry(name, optionOf(name)));
  return `${[
    `.TH E2D 1 "" "e2d ${version}" "User Commands"`,
    '.SH NAME',
    'e2d \\- runs highly available etcd clusters: one e2d beside each etcd',
    '.SH SYNOPSIS',
    '.B e2d',
    '.I COMMAND',
    '[OPTIONS]',
    '.SH COMMANDS',
    ...commands.flatMap(section),
    '.SH OPTIONS OF A NODE',
    'Each is a flag, a variable (E2D_DATA_DIR for \\-\\-data\\-dir) and a line of /etc/e2d.yaml. A flag',
    'outranks a variable, which outranks the file.',
    ...ofNode,
    '.SH FILES',
    '.TP',
    '/etc/e2d.yaml, /etc/e2d/NAME.yaml',
    'The options of the node of this machine; of one of several clusters.',
    '.TP',
    '/var/lib/e2d',
    "etcd's data, and e2d's own files beside it.",
    '.SH SEE ALSO',
    '.BR etcdctl (1)',
  ].join('\n')}\n`;
}

function section({ words, summary, argument, flags, examples }: Command): readonly string[] {
  const own = Object.entries(flags).filter(([name]) => findOption(name) === undefined);
  const shared = Object.keys(flags).filter((name) => findOption(name) !== undefined);
  return [
    `.SS "${escaped(['e2d', ...words, ...(argument ? [argument.name] : [])].join(' '))}"`,
    escaped(summary),
    ...own.flatMap(([name, option]) => entry(name, option)),
    ...(shared.length === 0 ? [] : ['.PP', `Options of a node: ${escaped(shared.join(', '))}.`]),
    ...examples.flatMap(({ does, line }) => ['.PP', escaped(`${does}:`), '.br', escaped(line)]),
  ];
}

function entry(name: string, option: Option): readonly string[] {
  const short = option.short === undefined ? '' : `-${option.short}, `;
  const { placeholder } = option.kind;
  const value = placeholder === null ? '' : ` \\fI${escaped(placeholder)}\\fR`;
  return ['.TP', `\\fB${escaped(`${short}--${name}`)}\\fR${value}`, escaped(withDefault(option))];
}

/** Escapes characters that are special in roff. */
function escaped(text: string): string {
  return text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll('"', '\\(dq')
    .replace(/^(?=[.'])/, '\\&');
}
