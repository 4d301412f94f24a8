import type { MemberDatabase } from '../defrag/defragmentation.ts';
import type { DefragmentationOutcome, SpaceOutcome } from '../defrag/outcomes.ts';
import type { Fault } from '../facts.ts';
import type { NodeContext, Update } from './context.ts';

export function takeSpace({ vainSpaceAttempts }: NodeContext, space: SpaceOutcome): Update {
  return { space, vainSpaceAttempts: space.kind === 'made' ? 0 : vainSpaceAttempts + 1 };
}

export function takeFragmented(_: NodeContext, found: readonly MemberDatabase[]): Update {
  const databases = found.filter(({ blocker }) => blocker === undefined);
  const skipped = found.filter(({ blocker }) => blocker !== undefined);
  return { defragmentation: { databases, ...(skipped.length > 0 && { skipped }) } };
}

export function takeDefragmentation(
  { defragmentation }: NodeContext,
  outcome: DefragmentationOutcome,
): Update {
  return { defragmentation: { databases: [], ...defragmentation, outcome } };
}

export function takeVainDefragmentation(context: NodeContext, fault: Fault): Update {
  return takeDefragmentation(context, { members: [], obstacle: { kind: 'failed', fault } });
}
