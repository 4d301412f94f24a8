import type { Option } from '../base/config/option.ts';
import { optionNames, optionOf, variableOf } from '../base/config/options.ts';
import { wrapped } from '../tools/visualize/labels.ts';
import type { Command } from './command.ts';

const lineWidth = 100;
const helpColumn = 34;

export type Flag = readonly [name: string, option: Option];
type Group = readonly [heading: string, flags: readonly Flag[]];

const sharedHeadings = ['Backup store', 'Backup keys', 'Connection to etcd', 'Remote node', 'TLS'];

/** The commands or command groups that the top-level help describes, under their headings. */
const featured: Readonly<Record<string, readonly string[]>> = {
  'For any etcd, including one that you already have': [
    'backup',
    'status',
    'undo',
    'restore',
    'snapshot',
    'usage',
    'adopt',
  ],
  'For a cluster that e2d runs': ['run', 'cluster', 'recover'],
};

/** A featured group has no summary of its own, unlike a command. */
const groupSummaries: Readonly<Record<string, string>> = {
  snapshot: 'list, test and export backups, and get deleted keys back',
  cluster: 'resize, upgrade or configure the cluster',
};

/** What the help of a group says before it lists the commands. */
const groupIntroductions: Readonly<Record<string, readonly string[]>> = {
  snapshot: [
    'These commands list, test and export backups. Three of them get data back:',
    '  get           writes a snapshot file, for etcdutl. It changes no cluster.',
    '  restore       builds the data directory of one stopped member.',
    '  restore-keys  writes chosen keys back into the running cluster.',
    'To take back a mistake, run "e2d undo". To roll back a cluster, run "e2d restore".',
  ],
};

/** The commands or command groups of each topic, as in `e2d help keys`. */
const topics: ReadonlyMap<string, readonly string[]> = new Map([
  ['running', ['run', 'status', 'endpoints', 'inspect', 'metrics', 'explain', 'replay', 'db']],
  ['changing', ['cluster', 'node', 'switchover', 'restart', 'defrag', 'reset', 'adopt', 'release']],
  ['keys', ['pki', 'gossip-key', 'etcd']],
  ['trying', ['config', 'playground', 'simulate', 'completion', 'version']],
]);

const purpose = 'e2d runs highly available etcd clusters, and backs up any etcd.';

/**
 * Renders `e2d help`. It must fit in 24 lines including the prompt, so less common commands are
 * only named.
 */
export function overviewHelp(commands: readonly Command[]): string {
  const lineOf = (name: string) => {
    const summary =
      groupSummaries[name] ?? commands.find(({ words }) => words[0] === name)?.summary;
    return `  ${name.padEnd(10)}  ${summary}`;
  };
  const described = Object.values(featured).flat();
  return text([
    purpose,
    'Usage: e2d COMMAND [OPTIONS]. Run "e2d help COMMAND" for details.',
    ...Object.entries(featured).flatMap(([title, names]) => [
      '',
      `${title}:`,
      ...names.map(lineOf),
    ]),
    '',
    'More commands, and the help that describes them:',
    ...[...topics].map(([topic, names]) => {
      const others = names.filter((name) => !described.includes(name));
      return `  e2d help ${topic.padEnd(8)}  ${others.join(', ')}`;
    }),
    'For etcd-manager users: ctl. For CKE users: etcd backup, etcd local-backup.',
  ]);
}

/** Returns the commands of a help topic, or none if the topic does not exist. */
export function commandsAbout(topic: string, commands: readonly Command[]): readonly Command[] {
  const names = topics.get(topic) ?? [];
  return names.flatMap((name) => commands.filter(({ words }) => words[0] === name));
}

/** Renders help for a command group or topic, such as `e2d help snapshot`, with examples. */
export function overview(name: string, commands: readonly Command[]): string {
  const width = Math.max(...commands.map(({ words }) => words.join(' ').length));
  return text([
    ...(groupIntroductions[name] ?? [purpose]),
    '',
    'Usage: e2d COMMAND [OPTIONS]',
    '',
    'Commands:',
    ...commands.map(({ words, summary }) => `  ${words.join(' ').padEnd(width)}  ${summary}`),
    '',
    'Examples:',
    ...commands.flatMap(({ examples }) => examples.slice(0, 1)).flatMap(exampleLines),
    '',
    'Run "e2d COMMAND --help" to list the options of a command.',
  ]);
}

export function commandHelp(command: Command): string {
  const { words, summary, flags, argument, examples } = command;
  return text([
    `e2d ${words.join(' ')}: ${summary}`,
    '',
    `Usage: ${usageOf(command)}`,
    ...(argument?.choices ? [`${argument.name} is one of: ${argument.choices.join(', ')}.`] : []),
    '',
    'Examples:',
    ...examples.flatMap(exampleLines),
    ...groupsOf(flags).flatMap((group) =>
      isShared(group, command) ? sharedGroupLines(group) : groupLines(group),
    ),
    ...('config' in flags ? ['', ...sourcesNote(flags)] : []),
  ]);
}

/** Renders `e2d help shared`, which describes the options that a command's help only names. */
export function sharedHelp(commands: readonly Command[]): string {
  const groups = commands.flatMap((command) =>
    groupsOf(command.flags).filter((group) => isShared(group, command)),
  );
  return text([
    'Options that several commands share. The help of each command names those that it accepts.',
    ...sharedHeadings.flatMap((heading) => {
      const flags = groups.flatMap(([title, members]) => (title === heading ? members : []));
      return groupLines([heading, [...new Map(flags)]]);
    }),
  ]);
}

/** The help of `e2d run` describes every option, because they all configure the node. */
function isShared([heading]: Group, { words }: Command): boolean {
  return words[0] !== 'run' && sharedHeadings.includes(heading);
}

export function usageOf({ words, argument }: Command): string {
  const start = `e2d ${words.join(' ')} [OPTIONS]`;
  if (argument === undefined) return start;
  const name = `${argument.name}${argument.many ? '...' : ''}`;
  return `${start} ${argument.optional ? `[${name}]` : name}`;
}

/** Explains where options can be set. The example is an option that the command has. */
function sourcesNote(flags: Command['flags']): readonly string[] {
  const known = ['data-dir', ...optionNames] as const;
  const example = known.find((name) => name in flags && name !== 'config') ?? 'data-dir';
  const value = optionOf(example).kind.placeholder;
  const message =
    'Each option of "e2d run" is also an environment variable and a key of the --config file: ' +
    `--${example} is ${variableOf(example)} and "${example}: ${value}". Precedence: flag, ` +
    'environment variable, config file, default.';
  return [...wrapped(message, lineWidth), 'Write durations as 500ms, 30s, 5m or 1h30m.'];
}

/** Groups flags by heading: the command's own first, and the global ones last. */
export function groupsOf(flags: Command['flags']): readonly Group[] {
  const groups = new Map<string, Flag[]>([['Options', []]]);
  for (const flag of Object.entries(flags)) {
    const heading = flag[1].group ?? 'Options';
    groups.set(heading, [...(groups.get(heading) ?? []), flag]);
  }
  const rank = (heading: string) => Number(heading === 'Global options');
  return [...groups]
    .filter(([, members]) => members.length > 0)
    .sort(([one], [other]) => rank(one) - rank(other));
}

function groupLines([heading, flags]: Group): string[] {
  return ['', `${heading}:`, ...flags.flatMap(([name, option]) => flagLines(name, option))];
}

function sharedGroupLines([heading, flags]: Group): string[] {
  const names = wrapped(flags.map(([name]) => `--${name}`).join(', '), lineWidth - 2);
  return ['', `${heading} (see "e2d help shared"):`, ...names.map((line) => `  ${line}`)];
}

function flagLines(name: string, option: Option): string[] {
  const short = option.short === undefined ? '    ' : `-${option.short}, `;
  const value = option.kind.placeholder === null ? '' : ` ${option.kind.placeholder}`;
  const left = `  ${short}--${name}${value}`;
  const help = wrapped(withDefault(option), lineWidth - helpColumn);
  const indent = ' '.repeat(helpColumn);
  const [first = '', ...rest] = help;
  const start =
    left.length < helpColumn ? [left.padEnd(helpColumn) + first] : [left, indent + first];
  return [...start, ...rest.map((line) => indent + line)];
}

/** Returns an option's help text with its default appended, such as `(default :2379)`. */
export function withDefault({ kind, help, default: value, defaultNote }: Option): string {
  if (defaultNote !== undefined) return `${help} (default: ${defaultNote})`;
  return value === undefined || kind.placeholder === null ? help : `${help} (default ${value})`;
}

function exampleLines({ does, line }: { readonly does: string; readonly line: string }): string[] {
  return [`  # ${does}`, `  ${line}`];
}

function text(lines: readonly string[]): string {
  return `${lines.join('\n')}\n`;
}
