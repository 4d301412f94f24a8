import { shellWords } from './shell-quote.ts';

/** S37: a restore point in advice. It is never a bare ID, which leaves out all later writes. */
export type SuggestedPoint =
  /** The last write of the cluster. */
  | { readonly kind: 'latest' }
  /** A snapshot and all writes that followed it. */
  | { readonly kind: 'endOfHistory'; readonly id: string }
  /** A point under the name that the restore planner or the operator gave it. */
  | { readonly kind: 'named'; readonly name: string };

type CommandGroup =
  | 'adopt'
  | 'cluster'
  | 'ctl'
  | 'defrag'
  | 'etcd'
  | 'gossip-key'
  | 'node'
  | 'pki'
  | 'reset'
  | 'run'
  | 'snapshot'
  | 'switchover';

/** The arguments of `e2d`. The commands that discard writes take their point only as a value. */
export type SuggestedCommand =
  | readonly ['restore', SuggestedPoint | '--call-off']
  | readonly ['recover']
  | readonly ['recover', '--source', SuggestedPoint | 'this-node']
  | readonly [CommandGroup, ...(string | number)[]];

export function endOfHistory(id: string): SuggestedPoint {
  return { kind: 'endOfHistory', id };
}

export function namedPoint(name: string): SuggestedPoint {
  return { kind: 'named', name };
}

export function pointArgument(point: SuggestedPoint): string {
  switch (point.kind) {
    case 'latest':
      return 'latest';
    case 'endOfHistory':
      return `${point.id}@latest`;
    case 'named':
      return point.name;
  }
}

export function argumentsOf(command: SuggestedCommand): readonly string[] {
  return command.map((word) => (typeof word === 'object' ? pointArgument(word) : String(word)));
}

export function e2dCommand(...command: SuggestedCommand): string {
  return shellWords(['e2d', ...argumentsOf(command)]);
}

/** Returns a command as a sentence shows it. */
export function quotedCommand(...command: SuggestedCommand): string {
  return `"${e2dCommand(...command)}"`;
}
