import { E2dError } from '../errors/e2d-error.ts';
import { truncateText } from '../errors/sanitize.ts';
import type { Findings } from './raw-values.ts';

/**
 * Throws a single error that lists all problems, or returns if there are none.
 * @throws E2dError `E2D_BAD_CONFIG`, or `E2D_NOT_READY` if the only problem is something that does
 * not exist yet.
 */
export function throwOnConfigProblems(
  { problems, warnings, missing }: Findings & { readonly missing: readonly string[] },
  help: string,
): void {
  if (problems.length > 0) throw badConfig({ problems: [...problems, ...missing], warnings }, help);
  if (missing.length === 0) return;
  throw new E2dError(missing.map(truncate).join(' '), {
    code: 'E2D_NOT_READY',
    remedy: 'Correct the option, or provide the missing file or address. "e2d run" waits for it.',
  });
}

/** Returns a single error for all problems in a configuration or a command line. */
export function badConfig({ problems, warnings }: Findings, help: string): E2dError {
  const [only = ''] = problems.map(truncate);
  const summary =
    problems.length === 1 ? only : `Found ${problems.length} problems:${bulletList(problems)}`;
  // A warning may explain the problem. For example, a misspelt variable leaves the real one unset.
  const warningText = warnings.length === 0 ? '' : `\nWarnings:${bulletList(warnings)}`;
  return new E2dError(summary + warningText, {
    code: 'E2D_BAD_CONFIG',
    remedy: `Run "${help}" to list the options.`,
  });
}

/** The maximum number of messages in one error. A user cannot fix more at once. */
const maxShown = 30;

/** Truncates a message, which may quote a value of any length. */
function truncate(message: string): string {
  return truncateText(message, 1000);
}

function bulletList(messages: readonly string[]): string {
  const shown = messages.slice(0, maxShown).map(truncate);
  const more = messages.length > maxShown ? [`and ${messages.length - maxShown} more`] : [];
  return [...shown, ...more].map((message) => `\n  - ${message}`).join('');
}
