import { outsideHelm } from '../../../machines/advice/wording.ts';
import type { GossipProblem, GossipProblemCode } from '../../adapters/gossip/problems.ts';
import { say } from '../../base/errors/say.ts';

const adviceByCode: Partial<Record<GossipProblemCode, string>> = {
  nameConflict: ' or each has a unique --name',
  misaddressedPing: ': if both are running, give each a unique address with --host',
};

/** Completes gossip's message with the option that helps, where an operator can set it. */
export function describeGossipProblem({ code, message }: GossipProblem): string {
  return say`${message}${outsideHelm(adviceByCode[code] ?? '')}`;
}
