import type { LogEntry } from './commands.ts';

/**
 * Returns all writes in these log entries, including those in a restored keyspace, as `writeName`
 * names them.
 */
export function writesIn(log: readonly LogEntry[]): ReadonlySet<string> {
  const writes = new Set<string>();
  for (const { command } of log) {
    if (command.kind === 'restored') {
      for (const write of command.keyspace.writes) writes.add(write);
    }
    if (command.kind !== 'transaction') continue;
    const { success, failure = [] } = command.transaction;
    for (const operation of [...success, ...failure]) {
      if (operation.kind === 'put') writes.add(writeName(operation.key, String(operation.value)));
    }
  }
  return writes;
}

/** Returns the string that identifies a write in the sets that checkers compare. */
export function writeName(key: string, value: string): string {
  return `${key}\n${value}`;
}
