import { createFindings } from '../../src/base/config/raw-values.ts';
import { readValues } from '../../src/base/config/values.ts';
import { findCommand, parseInvocation } from '../../src/cli/run-cli.ts';

/** Returns the errors that e2d would report for these arguments, without running the command. */
export function commandProblems(args: readonly string[]): readonly string[] {
  if (args[0]?.startsWith('-') || args[0] === 'help') return [];
  const command = findCommand(args);
  if (command === undefined) return ['there is no such command'];
  const { flags } = parseInvocation(command, args.slice(command.words.length));
  const findings = createFindings(flags);
  readValues([flags.given], findings);
  return findings.problems;
}
