import { E2dError } from '../errors/e2d-error.ts';
import { shortened } from '../errors/shown.ts';
import type { Findings, OpenFindings } from './given.ts';

/**
 * Throws a single error that lists all problems, or returns if there are none.
 * @throws E2dError `E2D_BAD_CONFIG`, or `E2D_NOT_READY` if the only problem is something that does
 * not exist yet.
 */
export function throwOnConfigProblems(
  { problems, warnings, missing }: OpenFindings,
  help: string,
): void {
  if (problems.length > 0) throw badConfig({ problems: [...problems, ...missing], warnings }, help);
  if (missing.length === 0) return;
  throw new E2dError(missing.map(bounded).join(' '), {
    code: 'E2D_NOT_READY',
    remedy: 'Correct the option, or provide the missing file or address. "e2d run" waits for it.',
  });
}

/** Returns a single error for all problems in a configuration or a command line. */
export function badConfig({ problems, warnings }: Findings, help: string): E2dError {
  const [only = ''] = problems.map(bounded);
  const told = problems.length === 1 ? only : `Found ${problems.length} problems:${list(problems)}`;
  // A warning may explain the problem. For example, a misspelt variable leaves the real one unset.
  const also = warnings.length === 0 ? '' : `\nWarnings:${list(warnings)}`;
  return new E2dError(told + also, {
    code: 'E2D_BAD_CONFIG',
    remedy: `Run "${help}" to list the options.`,
  });
}

/** The maximum number of messages in one error. A user cannot fix more at once. */
const mostShown = 30;

/** Truncates a message, which may quote a value of any length. */
function bounded(sentence: string): string {
  return shortened(sentence, 1000);
}

function list(sentences: readonly string[]): string {
  const shown = sentences.slice(0, mostShown).map(bounded);
  const more = sentences.length > mostShown ? [`and ${sentences.length - mostShown} more`] : [];
  return [...shown, ...more].map((sentence) => `\n  - ${sentence}`).join('');
}
