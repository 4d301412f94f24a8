import { z } from 'zod';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { controlAddressOf, versionMismatchError } from '../client/ask-reports.ts';
import { askNode, UnknownMethodError } from '../client/control-client.ts';

const responseTimeoutMs = 30_000;

const text = z.string().transform((value) => sanitize(value));
const size = z.looseObject({ sizeBytes: z.number() });
const savedSchema = z.object({
  place: text,
  record: z.looseObject({
    id: text,
    lineage: text,
    revision: z.number(),
    content: size,
    stored: size,
  }),
  /** False if etcd has not changed since that snapshot. */
  isNew: z.boolean(),
  warnings: z.array(text).default([]),
});
const errorSchema = z.object({ code: text, message: text, remedy: text.exactOptional() });
const answerSchema = z.object({
  run: z.int().nonnegative(),
  outcome: z.union([savedSchema, z.object({ error: errorSchema })]).nullable(),
});

export type SavedSnapshot = z.infer<typeof savedSchema>;

/** Has a running `e2d backup` take a snapshot. It answers every 5 s, and has its own deadline. */
export async function askSave(
  stateDir: string,
  { signal, onWaiting }: { readonly signal: AbortSignal; readonly onWaiting: () => void },
): Promise<SavedSnapshot> {
  let run = {};
  for (;;) {
    const request = { method: 'saveSnapshot', ...run };
    const options = { timeoutMs: responseTimeoutMs, signal };
    const response = await askNode(controlAddressOf(stateDir), request, options).catch((error) => {
      throw error instanceof UnknownMethodError ? versionMismatchError(stateDir, error) : error;
    });
    const answer = answerSchema.safeParse(response);
    if (!answer.success) throw versionMismatchError(stateDir, answer.error);
    const { outcome } = answer.data;
    if (outcome !== null && 'record' in outcome) return outcome;
    if (outcome !== null) throw new E2dError(outcome.error.message, outcome.error);
    run = { since: answer.data.run };
    onWaiting();
  }
}
