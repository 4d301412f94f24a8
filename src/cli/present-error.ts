import { codes } from '../base/errors/codes.ts';
import { E2dError, textOf } from '../base/errors/e2d-error.ts';
import { sanitizeLines } from '../base/errors/sanitize.ts';

/**
 * Formats an error for the operator: the message, then the remedy on the next line. `verbose` adds
 * the code, causes and stack. An unexpected error is reported as a bug in e2d.
 */
export function presentError(error: unknown, { verbose }: { readonly verbose: boolean }): string {
  const [message, remedy] =
    error instanceof E2dError
      ? [`e2d: ${error.message}`, remedyOf(error)]
      : [`e2d: unexpected failure: ${textOf(error)}`, verbose ? undefined : bugRemedy];
  const lines = remedy === undefined ? [message] : [message, remedy];
  if (verbose) lines.push(...details(error));
  return sanitizeLines(`${lines.join('\n')}\n`);
}

/** Returns the error's own remedy, or else the general one of its code. */
export function remedyOf({ remedy, code }: E2dError): string | undefined {
  return remedy ?? codes[code]?.remedy;
}

const bugRemedy = 'This is a bug in e2d. Run the command with --verbose for a stack trace.';

function details(error: unknown): readonly string[] {
  const lines: string[] = [];
  if (error instanceof E2dError) lines.push(`code: ${error.code}`);
  if (error instanceof Error && error.stack !== undefined) lines.push(stackOf(error.stack));
  let cause = error instanceof Error ? error.cause : undefined;
  for (let depth = 0; cause !== undefined && depth < 10; depth += 1) {
    lines.push(`caused by: ${textOf(cause)}`);
    if (cause instanceof Error && cause.stack !== undefined) lines.push(stackOf(cause.stack));
    cause = cause instanceof Error ? cause.cause : undefined;
  }
  return lines;
}

/** Returns only the stack frames: the message is already shown. */
function stackOf(stack: string): string {
  return stack
    .split('\n')
    .filter((line) => /^\s+at /.test(line))
    .join('\n');
}
