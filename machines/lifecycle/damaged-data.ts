import { adviseOnDamage } from '../recovery/damage-advice.ts';
import type { Decision } from './decision.ts';
import { cite, type LifecycleFacts } from './lifecycle-facts.ts';
import { askForTrust } from './tls-mismatch.ts';

/** S2: damaged data stays in place until a cluster replaces the member, or an operator decides. */
export function decideBrokenData(facts: LifecycleFacts): Decision | null {
  const { data } = facts;
  if (data.kind !== 'unreadable') return null;
  const cause = `this node's data is unreadable (${data.problem.replace(/\.$/, '')})`;
  return (
    decideOnDamage(facts, cause) ??
    askForTrust(facts) ?? {
      kind: 'wait',
      rule: 'S2',
      reason: `${cause}. This node rejoins automatically when the other members have quorum`,
      facts: cite(facts),
    }
  );
}

/** Says how to recover if damaged data, here or on peers, keeps the cluster from having quorum. */
export function decideOnDamage(facts: LifecycleFacts, cause: string): Decision | null {
  const found = adviseOnDamage(facts);
  if (found === null) return null;
  const { advice, isPermanent } = found;
  const common = { rule: 'S2', reason: `${cause}. ${found.reason}`, facts: cite(facts) } as const;
  if (advice === null) return { kind: 'wait', ...common };
  if (!isPermanent) return { kind: 'wait', ...common, remedies: advice.remedies };
  return { kind: facts.data.kind === 'unreadable' ? 'ask' : 'wait', ...common, ...advice };
}
