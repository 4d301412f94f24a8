import type { FormerMember } from '../facts.ts';
import type { ClusterEndpoints } from '../membership/effects.ts';
import { effect, observer } from '../runtime/declare.ts';
import type { Reason } from '../runtime/reason.ts';

export const shutdownActors = {
  reportStop: effect<ClusterEndpoints & { readonly lineage: string }, { readonly isDown: boolean }>(
    'Stores a report that this member has stopped, and checks whether others serve.',
  ),
  recordShutdown: effect<
    { readonly lineage: string },
    {
      /** The revision in the record, or null if this member could not write one. */
      readonly revision: number | null;
    }
  >('Stores the shutdown record of a stopped cluster whose backup is complete.'),
  awaitSilence: effect<{ readonly members: readonly FormerMember[]; readonly forMs: number }>(
    'Waits until no old member has answered for the health-check timeout.',
  ),

  claimShutdown: observer<{
    readonly lineage: string;
    readonly memberId: string;
    readonly reason: Reason;
  }>('Claims the shutdown record, or finds that new machines have taken over.'),
};
