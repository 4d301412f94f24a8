import { shellWords } from './shell-quote.ts';

/** The manual actions that can end a wait. Programs read these names in `e2d status --json`. */
type Action =
  /** Start machines that are down, or restore the network path to them. */
  | 'start-members'
  /** Stop e2d and etcd on a machine, or stop another program that is in the way. */
  | 'stop-node'
  /** Restart e2d with other options. */
  | 'change-flags'
  /** Restart e2d so that etcd listens for members over TLS. */
  | 'enable-tls'
  /** Restart e2d with the current CA and certificates from it, where it has a retired CA. */
  | 'replace-certificates'
  /** Attach the right disk, or make the current one usable. */
  | 'repair-disk'
  /** Stop e2d, move the directory `member` out of the data directory, and start e2d again. */
  | 'move-data-aside'
  /** Decide which of two clusters to keep, and do `move-data-aside` on all nodes of the other. */
  | 'choose-cluster'
  /** Pick a snapshot from `e2d snapshot list`, and pass it to `e2d restore`. */
  | 'choose-backup'
  | 'repair-backup-store'
  /** Reset all nodes, and start them with a new, empty backup store. The old data is given up. */
  | 'replace-backup-store'
  | 'repair-network'
  | 'remove-member'
  | 'disable-auth'
  | 'delete-keys'
  /** Correct the problem that the message or the log describes. e2d retries automatically. */
  | 'fix-cause';

/** S28: one thing that an operator can do to end a wait. */
export type Remedy = {
  /** The instruction in full sentences, with any condition that the operator must check first. */
  readonly text: string;
  /** The names of the nodes to act on. Absent for the node that reports the remedy. */
  readonly on?: readonly string[];
} & (
  | {
      readonly kind: 'command';
      /** The arguments of `e2d`, without the flags that select a node or skip a confirmation. */
      readonly args: readonly string[];
      /** True if e2d must be stopped for the command, and started again afterwards. */
      readonly offline?: true;
    }
  | {
      readonly kind: 'action';
      readonly action: Action;
      /** For `change-flags`: the options to add, if they are known exactly. */
      readonly flags?: readonly string[];
    }
);

export interface Advice {
  /** All remedies as one text. A single command without a condition is given bare. */
  readonly command: string;
  /** Alternatives, the safest first. A later one can discard data that an earlier one keeps. */
  readonly remedies: readonly Remedy[];
}

interface RemedyOptions {
  /** The start of the sentence, such as `If the disk is permanently lost`. */
  readonly when?: string;
  readonly on?: readonly string[];
}

export function runCommand(args: readonly string[], { when, on }: RemedyOptions = {}): Remedy {
  const text = toSentence(`run "${commandLine(args)}"${on ? ` on ${on.join(' or ')}` : ''}`, when);
  return { kind: 'command', args, text, ...(on && { on }) };
}

export function resetNodes({ when, on }: RemedyOptions = {}): Remedy {
  const where = on ? ` on ${on.join(' and ')}` : '';
  const text = toSentence(`stop e2d${where}, run "e2d reset", and start e2d again`, when);
  return { kind: 'command', args: ['reset'], offline: true, text, ...(on && { on }) };
}

/** A reset alone does not help, because no new cluster starts while the store has snapshots. */
export function abandonBackup(): Remedy {
  return takeAction(
    'replace-backup-store',
    'Only if all snapshots are permanently unusable and you want an empty cluster: stop e2d on all nodes, run "e2d reset" on each, and start them with a new --snapshot-backup-url.',
  );
}

export function takeAction(action: Action, text: string, on?: readonly string[]): Remedy {
  return { kind: 'action', action, text: toSentence(text), ...(on && { on }) };
}

export function restartWith(flags: readonly string[], nodes = 'this node'): Remedy {
  const text = `Restart ${nodes} with ${shellWords(flags)}.`;
  return { kind: 'action', action: 'change-flags', flags, text };
}

export function advise(first: Remedy, ...others: readonly Remedy[]): Advice {
  return adviceOf([first, ...others]);
}

export function adviceOf(remedies: readonly Remedy[]): Advice {
  const [first, ...others] = remedies;
  const isBare =
    first?.kind === 'command' && others.length === 0 && first.text === runCommand(first.args).text;
  return { command: isBare ? commandLine(first.args) : textOf(remedies), remedies };
}

/** Returns what to print below a wait, or null if it names no remedy. */
export function adviceText({
  command,
  remedies = [],
}: {
  readonly command?: string | null;
  readonly remedies?: readonly Remedy[];
}): string | null {
  return command ?? (remedies.length === 0 ? null : textOf(remedies));
}

function textOf(remedies: readonly Remedy[]): string {
  return remedies.map(({ text }) => text).join(' ');
}

function commandLine(args: readonly string[]): string {
  return shellWords(['e2d', ...args]);
}

/** Capitalizes an instruction and ends it with a period, unless it starts with a shell command. */
function toSentence(instruction: string, when?: string): string {
  const text = when === undefined ? instruction : `${when}, ${instruction}`;
  if (/^ch(mod|own) /.test(text)) return text;
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;
}
