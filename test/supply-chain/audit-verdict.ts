import { z } from 'zod';

/** What an audit came to. */
export type AuditVerdict =
  | { readonly kind: 'clean' }
  | { readonly kind: 'vulnerable'; readonly sentences: readonly string[] }
  /** Nobody answered: nothing is known. */
  | { readonly kind: 'unanswered'; readonly reason: string };

const reportSchema = z.object({
  vulnerabilities: z.record(
    z.string(),
    z.looseObject({
      name: z.string(),
      severity: z.string(),
      range: z.string().default(''),
      nodes: z.array(z.string()),
    }),
  ),
});
const failureSchema = z.object({
  message: z.string().optional(),
  error: z.looseObject({ code: z.string().optional(), summary: z.string().optional() }).optional(),
});

const failingSeverities = ['high', 'critical'];

/**
 * Reads the output of `npm audit --json`, and considers only the packages at these lockfile paths.
 * Anything but a complete report counts as unanswered.
 */
export function auditVerdict(output: string, paths: readonly string[]): AuditVerdict {
  const content = parseJson(output);
  const report = reportSchema.safeParse(content);
  if (report.success) {
    const found = Object.values(report.data.vulnerabilities);
    const sentences = found
      .filter(({ nodes }) => nodes.some((path) => paths.includes(path)))
      .filter(({ severity }) => failingSeverities.includes(severity))
      .map(({ name, severity, range }) => `${name} ${range}: ${severity}`);
    return sentences.length === 0 ? { kind: 'clean' } : { kind: 'vulnerable', sentences };
  }
  const failure = failureSchema.safeParse(content).data;
  const message = failure?.error?.summary || failure?.message || failure?.error?.code;
  return { kind: 'unanswered', reason: message || 'npm audit printed no report' };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
