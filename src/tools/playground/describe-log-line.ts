import { z } from 'zod';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';

const logLineSchema = z.object({
  msg: z.string(),
  level: z.string().optional(),
  rule: z.string().nullish(),
  decision: z.string().optional(),
  path: z.string().optional(),
  effect: z.string().optional(),
  reason: z.string().optional(),
  kind: z.string().optional(),
  /** The event type of an operator-facing log event. See `logEventMeanings`. */
  news: z.string().optional(),
  outcome: z
    .object({
      kind: z.string(),
      refusal: z.object({ rule: z.string(), sentence: z.string() }).optional(),
    })
    .optional(),
});

/** Descriptions of the effects that the feed shows. The others are bookkeeping. */
const effectDescriptions: ReadonlyMap<
  string,
  { readonly does: string; readonly becauseDecided?: true }
> = new Map([
  // The reason for these effects is the decision, which the feed has just shown.
  ['addLearner', { does: 'asks to join as a learner', becauseDecided: true }],
  ['replaceMember', { does: 'asks to replace its dead member', becauseDecided: true }],
  ['launchEtcd', { does: 'starts etcd', becauseDecided: true }],
  ['changeMembership', { does: 'changes the member list' }],
  ['moveDataAside', { does: 'moves its old data aside' }],
]);

/** Turns a line of e2d's log into text that follows the node's name. Null if it is not shown. */
export function describeLogLine(text: string): string | null {
  const entry = parse(text);
  if (entry === null) return null;
  const { msg, rule, decision, path, effect, reason, outcome } = entry;
  if (decision !== undefined) {
    const verb = decision === 'act' ? `decides to ${path ?? 'continue'}` : 'waits';
    return `${verb}: ${toClause(msg)}${ruleSuffix(rule)}`;
  }
  if (outcome?.refusal !== undefined) {
    return `is blocked: ${outcome.refusal.sentence}${ruleSuffix(outcome.refusal.rule)}`;
  }
  if (effect !== undefined && reason !== undefined) {
    const action = effectDescriptions.get(effect);
    if (action === undefined) return null;
    const because = action.becauseDecided ? '' : `: ${toClause(reason)}`;
    return `${action.does}${because}${ruleSuffix(rule)}`;
  }
  // The playground gets cluster events from the status reports instead.
  if (entry.news !== undefined) return null;
  const isExit = entry.kind !== undefined && entry.level === 'warn';
  return isExit || entry.level === 'error' || entry.level === 'fatal' ? toClause(msg) : null;
}

function parse(text: string): z.infer<typeof logLineSchema> | null {
  return logLineSchema.safeParse(jsonOrNull(text)).data ?? null;
}

function ruleSuffix(rule: string | null | undefined): string {
  return rule === null || rule === undefined ? '' : ` (rule ${rule})`;
}

/** Removes the full stop and lowercases the first letter, so that the text can follow a colon. */
function toClause(message: string): string {
  const bare = message.replace(/\.$/, '');
  return /^[A-Z][a-z ]/.test(bare) ? bare.charAt(0).toLowerCase() + bare.slice(1) : bare;
}
