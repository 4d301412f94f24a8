import { blockersIn, type Finding, findingText } from '../../../machines/preflight/finding.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { sanitize } from '../errors/sanitize.ts';

/**
 * S27: prints the warnings of a preflight, and throws if it found a blocker. Call it before the
 * confirmation and before a dry run returns, so that both see the same result.
 */
export function enforcePreflight(
  findings: readonly Finding[],
  print: (text: string) => void = () => {},
): void {
  for (const finding of findings) {
    if (finding.severity === 'warning') print(`Warning: ${sanitize(findingText(finding))}\n`);
  }
  const [first, ...others] = blockersIn(findings);
  if (first === undefined) return;
  const more = others.map((other) => `Also blocked: ${findingText(other)}`);
  throw new E2dError(first.cause, {
    code: first.code ?? 'E2D_PREFLIGHT_FAILED',
    remedy: [first.remedy, ...more].join('\n'),
  });
}
