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
    z.looseObject({ name: z.string(), severity: z.string(), range: z.string().default('') }),
  ),
});
const failureSchema = z.object({
  message: z.string().optional(),
  error: z.looseObject({ code: z.string().optional(), summary: z.string().optional() }).optional(),
});

const failingSeverities = ['high', 'critical'];

/** Reads what `npm audit --json` printed. Only a whole report is taken for an answer. */
export function auditVerdict(output: string): AuditVerdict {
  const content = parseJson(output);
  const report = reportSchema.safeParse(content);
  if (report.success) {
    const found = Object.values(report.data.vulnerabilities);
    const sentences = found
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
